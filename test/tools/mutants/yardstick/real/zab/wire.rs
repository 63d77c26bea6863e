//! The binary encoding that files and peer connections share. A frame is a length, a checksum and one value.
use std::io::Read;

pub trait Wire: Sized {
    fn put(&self, out: &mut Vec<u8>);
    fn get(input: &mut &[u8]) -> Option<Self>;
}

impl Wire for u64 {
    fn put(&self, out: &mut Vec<u8>) {
        out.extend(self.to_le_bytes());
    }
    fn get(input: &mut &[u8]) -> Option<Self> {
        let mut bytes = [0; 8];
        input.read_exact(&mut bytes).ok()?;
        Some(u64::from_le_bytes(bytes))
    }
}

impl Wire for i64 {
    fn put(&self, out: &mut Vec<u8>) {
        (*self as u64).put(out);
    }
    fn get(input: &mut &[u8]) -> Option<Self> {
        Some(u64::get(input)? as i64)
    }
}

impl Wire for String {
    fn put(&self, out: &mut Vec<u8>) {
        (self.len() as u64).put(out);
        out.extend(self.as_bytes());
    }
    fn get(input: &mut &[u8]) -> Option<Self> {
        let length = u64::get(input)? as usize;
        let text = String::from_utf8(input.get(..length)?.to_vec()).ok()?;
        *input = &input[length..];
        Some(text)
    }
}

impl<T: Wire> Wire for Vec<T> {
    fn put(&self, out: &mut Vec<u8>) {
        (self.len() as u64).put(out);
        self.iter().for_each(|item| item.put(out));
    }
    fn get(input: &mut &[u8]) -> Option<Self> {
        (0..u64::get(input)?).map(|_| T::get(input)).collect()
    }
}

impl<A: Wire, B: Wire> Wire for (A, B) {
    fn put(&self, out: &mut Vec<u8>) {
        self.0.put(out);
        self.1.put(out);
    }
    fn get(input: &mut &[u8]) -> Option<Self> {
        Some((A::get(input)?, B::get(input)?))
    }
}

/// Declares an enum and its encoding: the variant's tag, then its fields in order.
macro_rules! wire_enum {
    ($name:ident { $($(#[$doc:meta])* $tag:literal => $variant:ident { $($field:ident: $kind:ty),* },)* }) => {
        #[derive(Clone)]
        pub enum $name { $($(#[$doc])* $variant { $($field: $kind),* },)* }

        impl Wire for $name {
            fn put(&self, out: &mut Vec<u8>) {
                match self {
                    $(Self::$variant { $($field),* } => { u64::put(&$tag, out); $($field.put(out);)* })*
                }
            }
            fn get(input: &mut &[u8]) -> Option<Self> {
                match u64::get(input)? {
                    $($tag => Some(Self::$variant { $($field: Wire::get(input)?),* }),)*
                    _ => None,
                }
            }
        }
    };
}
pub(crate) use wire_enum;

/// FNV-1a.
fn checksum(bytes: &[u8]) -> u64 {
    bytes.iter().fold(0xcbf29ce484222325, |hash, byte| (hash ^ *byte as u64).wrapping_mul(0x100000001b3))
}

pub fn frame(value: &impl Wire) -> Vec<u8> {
    let (mut body, mut out) = (Vec::new(), Vec::new());
    value.put(&mut body);
    (body.len() as u64, checksum(&body)).put(&mut out);
    out.extend(body);
    out
}

/// Returns `None` at the end of the input and for a torn or damaged frame.
pub fn read_frame<T: Wire>(input: &mut impl Read) -> Option<T> {
    let (mut header, mut body) = ([0; 16], Vec::new());
    input.read_exact(&mut header).ok()?;
    let (length, expected) = <(u64, u64)>::get(&mut &header[..])?;
    input.take(length).read_to_end(&mut body).ok()?;
    if checksum(&body) != expected {
        return None;
    }
    T::get(&mut &body[..])
}
