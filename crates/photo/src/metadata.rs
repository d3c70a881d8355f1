//! The two facts that matter in EXIF and XMP data: the orientation, and whether there is a position.

const ORIENTATION: u32 = 0x0112;
const GPS_DIRECTORY: u32 = 0x8825;
const LATITUDE: u32 = 2;
const LONGITUDE: u32 = 4;

/// EXIF data, which has the layout of a TIFF file.
#[derive(Clone, Copy)]
pub(crate) struct Exif<'a>(&'a [u8]);

impl<'a> Exif<'a> {
    /// Takes the data with or without the label that it has in JPEG files.
    pub(crate) fn new(data: &'a [u8]) -> Self {
        Self(data.strip_prefix(b"Exif\0\0").unwrap_or(data))
    }

    pub(crate) fn orientation(self) -> Option<u16> {
        self.number(self.field(4, ORIENTATION)?, 2).map(|value| value as u16)
    }

    /// Cameras without a fix write a directory without coordinates, and phones hide a position with zeros.
    pub(crate) fn has_position(self) -> bool {
        let has_coordinate = |tag| {
            let field = self.field(self.field(4, GPS_DIRECTORY)?, tag)?;
            let fractions = self.0.get(self.number(field, 4)? as usize..)?.get(..24)?;
            Some(fractions.chunks(8).any(|fraction| fraction[..4] != [0; 4]))
        };
        [LATITUDE, LONGITUDE].into_iter().any(|tag| has_coordinate(tag) == Some(true))
    }

    /// Finds the value of a tag, in the directory whose offset is stored at `pointer`.
    fn field(self, pointer: usize, tag: u32) -> Option<usize> {
        let directory = self.number(pointer, 4)? as usize;
        let count = self.number(directory, 2)? as usize;
        let mut fields = (0..count).map(|number| directory + 2 + 12 * number);
        fields.find(|&field| self.number(field, 2) == Some(tag)).map(|field| field + 8)
    }

    fn number(self, at: usize, length: usize) -> Option<u32> {
        let bytes = self.0.get(at..)?.get(..length)?.iter();
        let push = |number: u32, &byte: &u8| number << 8 | u32::from(byte);
        Some(if self.0.starts_with(b"II") { bytes.rev().fold(0, push) } else { bytes.fold(0, push) })
    }
}

/// Returns true if XMP data, or another text, has a field for a latitude.
pub(crate) fn names_a_position(text: &[u8]) -> bool {
    const NAME: &[u8] = b"GPSLatitude";
    text.windows(NAME.len()).any(|word| word.eq_ignore_ascii_case(NAME))
}
