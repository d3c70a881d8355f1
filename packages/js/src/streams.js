// Web streams in all browsers.

/** Safari can't iterate over a stream. @param {ReadableStream<Uint8Array> | null} stream */
export async function* piecesOf(stream) {
  const reader = stream?.getReader();
  try {
    for (let piece = await reader?.read(); piece?.value; piece = await reader?.read()) yield piece.value;
  } finally {
    await reader?.cancel();
  }
}
