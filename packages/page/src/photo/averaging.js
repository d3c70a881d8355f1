// Exact averages of areas, taken while a picture's rows arrive. All sums are whole numbers below 2^53.

/** Brings one channel to a new size, and holds only one row of the old. */
export class Averager {
  /**
   * @param {{ width: number, height: number }} source
   * @param {{ width: number, height: number, values: Uint8Array | Uint32Array }} result
   * @param {number} rounding What is added to a mean before it is rounded down.
   */
  constructor(source, result, rounding) {
    this.source = source;
    this.result = result;
    this.rounding = rounding;
    /** The weighted sums of the columns, for the new row that is under way. */
    this.columns = new Float64Array(source.width);
    /** The height that has arrived. An old row counts `result.height`, and a new one `source.height`. */
    this.position = 0;
    this.written = 0;
  }

  /** @param {Uint32Array} row */
  addRow(row) {
    const { source, result, columns } = this;
    if (source.width === result.width && source.height === result.height) {
      result.values.set(row, this.written);
      this.written += row.length;
      return;
    }
    const end = this.position + result.height;
    while (this.position < end) {
      const boundary = (Math.floor(this.position / source.height) + 1) * source.height;
      const weight = Math.min(boundary, end) - this.position;
      for (let x = 0; x < columns.length; x++) columns[x] += weight * row[x];
      this.position += weight;
      if (this.position === boundary) this.finishRow();
    }
  }

  /** Averages along the row. An old pixel is `result.width` wide, and a new one `source.width`. */
  finishRow() {
    const { source, result, columns, rounding } = this;
    const total = source.width * source.height;
    let sum = 0;
    let room = source.width;
    for (let x = 0; x < columns.length; x++) {
      let rest = result.width;
      while (rest >= room) {
        result.values[this.written++] = (sum + room * columns[x]) / total + rounding;
        rest -= room;
        sum = 0;
        room = source.width;
      }
      sum += rest * columns[x];
      room -= rest;
    }
    columns.fill(0);
  }
}
