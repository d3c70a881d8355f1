//! Decoding JPEG, PNG and WebP files.

use std::{io::Cursor, panic::catch_unwind};

use data_encoding::HEXLOWER_PERMISSIVE;
use zune_jpeg::{
    JpegDecoder, ScanlineReadStatus, ScanlineStatus,
    zune_core::{bytestream::ZCursor, colorspace::ColorSpace, options::DecoderOptions},
};

use crate::{
    Error, Format, Picture,
    headers::Headers,
    metadata::{Exif, names_a_position},
    picture::RowReader,
};

/// The most texts of each kind that are unpacked from a PNG file. Each takes at most 2 MiB.
const MAX_PNG_TEXTS: usize = 16;

const INCOMPLETE: &str = "a part of it is missing";
const TWO_SIZES: &str = "it states two different sizes";

/// A decoder's reason for giving up.
type Reason = Box<dyn std::error::Error>;

impl Picture {
    /// Reads a JPEG, PNG or WebP file. Of an animation, it reads the first frame.
    ///
    /// The picture is turned as its EXIF data says, and colour profiles are ignored. The size is checked before any
    /// pixel is decoded. Ordinary JPEG and PNG files are read row by row. Progressive JPEG, interlaced PNG and
    /// WebP are held whole, which takes about 12 bytes a pixel for a JPEG with full colour.
    pub fn decode(file: &[u8]) -> Result<Self, Error> {
        let headers = Headers::read(file)?;
        let format = headers.format;
        // A fault in a decoder must not end a program that works through an archive.
        let decoded =
            catch_unwind(|| read(file, headers)).unwrap_or_else(|_| Err("its decoder failed".into()));
        decoded.map_err(|reason| Error::Damaged { format, reason: one_line(&reason.to_string()) })
    }
}

fn read(file: &[u8], mut headers: Headers) -> Result<Picture, Reason> {
    let mut rows = RowReader::new(headers.width, headers.height);
    match headers.format {
        Format::Jpeg => read_jpeg(file, &headers, &mut rows)?,
        Format::Png => read_png(file, &mut headers, &mut rows)?,
        _ => read_webp(file, &headers, &mut rows)?,
    }
    let mut picture = rows.finish(headers.orientation.unwrap_or(1)).ok_or(INCOMPLETE)?;
    picture.has_position = headers.has_position;
    Ok(picture)
}

fn read_jpeg(file: &[u8], headers: &Headers, rows: &mut RowReader) -> Result<(), Reason> {
    // Unless it is strict, the decoder paints damaged parts grey, and the hash would be that of another picture.
    let options = DecoderOptions::default()
        .set_strict_mode(true)
        .set_max_width(headers.width as usize)
        .set_max_height(headers.height as usize)
        .jpeg_set_out_colorspace(ColorSpace::RGB);
    let mut decoder = JpegDecoder::new_with_options(ZCursor::new(file), options);
    decoder.decode_headers()?;
    if decoder.dimensions() != Some((headers.width as usize, headers.height as usize)) {
        return Err(TWO_SIZES.into());
    }
    let row_bytes = 3 * headers.width as usize;
    let mut buffer = vec![0; 32 * row_bytes];
    let mut session = decoder.scanline_output();
    while let ScanlineReadStatus::RowsProcessed { rows: count @ 1.. } =
        session.read_scanlines(&mut buffer, row_bytes)?
    {
        rows.add_rows(&buffer[..count * row_bytes], 3);
    }
    if session.finish()? == ScanlineStatus::Complete { Ok(()) } else { Err(INCOMPLETE.into()) }
}

fn read_png(file: &[u8], headers: &mut Headers, rows: &mut RowReader) -> Result<(), Reason> {
    let mut decoder = png::Decoder::new(Cursor::new(file));
    decoder.set_transformations(png::Transformations::normalize_to_color8());
    decoder.set_ignore_iccp_chunk(true);
    let mut reader = decoder.read_info()?;
    if reader.info().size() != (headers.width, headers.height) {
        return Err(TWO_SIZES.into());
    }
    let pixel_bytes = reader.output_color_type().0.samples();
    if reader.info().interlaced {
        let mut buffer = vec![0; reader.output_buffer_size().ok_or(TWO_SIZES)?];
        let frame = reader.next_frame(&mut buffer)?;
        rows.add_rows(&buffer[..frame.buffer_size()], pixel_bytes);
    } else {
        while let Some(row) = reader.next_row()? {
            rows.add_rows(row.data(), pixel_bytes);
        }
    }
    reader.finish()?;
    headers.has_position |= packed_texts(reader.info()).any(|text| text_has_position(&text));
    Ok(())
}

/// Returns the texts of a PNG file that the walk through its headers can't read.
fn packed_texts(info: &png::Info<'_>) -> impl Iterator<Item = String> {
    let latin = info.compressed_latin1_text.iter().take(MAX_PNG_TEXTS).cloned();
    let unicode = info.utf8_text.iter().take(MAX_PNG_TEXTS).cloned();
    let latin = latin.filter_map(|mut chunk| chunk.decompress_text().and_then(|()| chunk.get_text()).ok());
    latin.chain(unicode.filter_map(|mut chunk| chunk.decompress_text().and_then(|()| chunk.get_text()).ok()))
}

/// ImageMagick and GIMP store EXIF and XMP as a text: a name, a length, and lines of hex digits.
fn text_has_position(text: &str) -> bool {
    let digits: String = text.split_whitespace().skip(2).collect();
    match HEXLOWER_PERMISSIVE.decode(digits.as_bytes()) {
        Ok(data) if !data.is_empty() => Exif::new(&data).has_position() || names_a_position(&data),
        _ => names_a_position(text.as_bytes()),
    }
}

fn read_webp(file: &[u8], headers: &Headers, rows: &mut RowReader) -> Result<(), Reason> {
    let mut decoder = image_webp::WebPDecoder::new(Cursor::new(file))?;
    if decoder.dimensions() != (headers.width, headers.height) {
        return Err(TWO_SIZES.into());
    }
    let mut buffer = vec![0; decoder.output_buffer_size().ok_or(TWO_SIZES)?];
    decoder.read_image(&mut buffer)?;
    rows.add_rows(&buffer, if decoder.has_alpha() { 4 } else { 3 });
    Ok(())
}

/// Makes a decoder's message fit into ours. It may quote bytes of the file.
fn one_line(message: &str) -> String {
    let line =
        message.lines().next().and_then(|line| line.split(" while decoding").next()).unwrap_or_default();
    let text: String =
        line.chars().filter(|&c| c == ' ' || (c.is_ascii_graphic() && c != '"')).take(100).collect();
    text.trim_end_matches(['.', ' ']).to_owned()
}
