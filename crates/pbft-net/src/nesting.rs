//! Decodes the application's updates with limits on their nesting and their collections.
//!
//! An update's type may be recursive. Without a limit, a faulty member could overflow the stacks of all others. The
//! type may also have elements that take no bytes, of which a few bytes could announce any number.

use std::{cell::Cell, fmt};

use jurat_codec::DecodeError;
use serde::de::{
    Deserialize, DeserializeOwned, DeserializeSeed, Deserializer, EnumAccess, Error, MapAccess, SeqAccess,
    VariantAccess, Visitor,
};

/// Maximum number of values that contain each other. Validity depends on it, so all members need the same.
const MAX_DEPTH: u8 = 128;
/// Maximum number of elements in all collections of an update, and of a bundle.
pub(crate) const MAX_ELEMENTS: usize = 1 << 20;

pub(crate) fn decode_update<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, DecodeError> {
    decode_and_count(bytes).map(|(update, _)| update)
}

/// Returns an update with the number of elements in its collections.
pub(crate) fn decode_and_count<T: DeserializeOwned>(bytes: &[u8]) -> Result<(T, usize), DecodeError> {
    jurat_codec::decode(bytes).map(|Outermost(update, elements)| (update, elements))
}

struct Outermost<T>(T, usize);

impl<'de, T: Deserialize<'de>> Deserialize<'de> for Outermost<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let elements = &Cell::new(MAX_ELEMENTS);
        let update = T::deserialize(Limited(deserializer, Budget { depth: MAX_DEPTH, elements }))?;
        Ok(Self(update, MAX_ELEMENTS - elements.get()))
    }
}

/// The limits that remain for a value.
#[derive(Clone, Copy)]
struct Budget<'a> {
    depth: u8,
    /// Number of elements, which all collections of the update share.
    elements: &'a Cell<usize>,
}

/// Wraps any of serde's objects, and passes the budget to those that it creates.
struct Limited<'a, T>(T, Budget<'a>);

/// Wraps the visitor of a sequence or map, whose length the sender chooses.
struct Collection<'a, V>(V, Budget<'a>);

impl<'a, V> Collection<'a, V> {
    fn charge<E: Error>(self, length: Option<usize>) -> Result<Limited<'a, V>, E> {
        let left = length.and_then(|length| self.1.elements.get().checked_sub(length));
        let too_many = || E::custom(format!("it has more than {MAX_ELEMENTS} elements"));
        self.1.elements.set(left.ok_or_else(too_many)?);
        Ok(Limited(self.0, self.1))
    }
}

impl<'de, V: Visitor<'de>> Visitor<'de> for Collection<'_, V> {
    type Value = V::Value;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.expecting(formatter)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, elements: A) -> Result<V::Value, A::Error> {
        self.charge(elements.size_hint())?.visit_seq(elements)
    }

    fn visit_map<A: MapAccess<'de>>(self, entries: A) -> Result<V::Value, A::Error> {
        self.charge(entries.size_hint())?.visit_map(entries)
    }
}

/// Defines methods that take one level from the remaining depth.
macro_rules! descend {
    ($wrapper:ident: $($method:ident($($argument:ident: $type:ty),*))*) => {$(
        fn $method<V: Visitor<'de>>(self, $($argument: $type,)* visitor: V) -> Result<V::Value, D::Error> {
            let too_deep = || Error::custom(format!("it is nested more than {MAX_DEPTH} levels deep"));
            let depth = self.1.depth.checked_sub(1).ok_or_else(too_deep)?;
            self.0.$method($($argument,)* $wrapper(visitor, Budget { depth, ..self.1 }))
        }
    )*};
}

/// Defines the methods for values that contain no others.
macro_rules! forward {
    ($($method:ident($($argument:ident: $type:ty),*))*) => {$(
        fn $method<V: Visitor<'de>>(self, $($argument: $type,)* visitor: V) -> Result<V::Value, D::Error> {
            self.0.$method($($argument,)* visitor)
        }
    )*};
}

type Names = &'static [&'static str];

impl<'de, D: Deserializer<'de>> Deserializer<'de> for Limited<'_, D> {
    type Error = D::Error;

    descend! { Collection: deserialize_seq() deserialize_map() }

    descend! {
        Limited:
        deserialize_any() deserialize_ignored_any() deserialize_option()
        deserialize_tuple(length: usize)
        deserialize_newtype_struct(name: &'static str)
        deserialize_tuple_struct(name: &'static str, length: usize)
        deserialize_struct(name: &'static str, fields: Names)
        deserialize_enum(name: &'static str, variants: Names)
    }

    forward! {
        deserialize_u8() deserialize_u16() deserialize_u32() deserialize_u64() deserialize_u128()
        deserialize_i8() deserialize_i16() deserialize_i32() deserialize_i64() deserialize_i128()
        deserialize_bool() deserialize_f32() deserialize_f64() deserialize_char()
        deserialize_str() deserialize_string() deserialize_bytes() deserialize_byte_buf()
        deserialize_identifier() deserialize_unit() deserialize_unit_struct(name: &'static str)
    }

    fn is_human_readable(&self) -> bool {
        self.0.is_human_readable()
    }
}

impl<'de, V: Visitor<'de>> Visitor<'de> for Limited<'_, V> {
    type Value = V::Value;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.expecting(formatter)
    }

    fn visit_none<E: Error>(self) -> Result<V::Value, E> {
        self.0.visit_none()
    }

    fn visit_some<D: Deserializer<'de>>(self, inner: D) -> Result<V::Value, D::Error> {
        self.0.visit_some(Limited(inner, self.1))
    }

    fn visit_newtype_struct<D: Deserializer<'de>>(self, inner: D) -> Result<V::Value, D::Error> {
        self.0.visit_newtype_struct(Limited(inner, self.1))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, elements: A) -> Result<V::Value, A::Error> {
        self.0.visit_seq(Limited(elements, self.1))
    }

    fn visit_map<A: MapAccess<'de>>(self, entries: A) -> Result<V::Value, A::Error> {
        self.0.visit_map(Limited(entries, self.1))
    }

    fn visit_enum<A: EnumAccess<'de>>(self, variant: A) -> Result<V::Value, A::Error> {
        self.0.visit_enum(Limited(variant, self.1))
    }
}

impl<'de, S: DeserializeSeed<'de>> DeserializeSeed<'de> for Limited<'_, S> {
    type Value = S::Value;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<S::Value, D::Error> {
        self.0.deserialize(Limited(deserializer, self.1))
    }
}

impl<'de, A: SeqAccess<'de>> SeqAccess<'de> for Limited<'_, A> {
    type Error = A::Error;

    fn next_element_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, A::Error> {
        self.0.next_element_seed(Limited(seed, self.1))
    }

    fn size_hint(&self) -> Option<usize> {
        self.0.size_hint()
    }
}

impl<'de, A: MapAccess<'de>> MapAccess<'de> for Limited<'_, A> {
    type Error = A::Error;

    fn next_key_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<Option<S::Value>, A::Error> {
        self.0.next_key_seed(Limited(seed, self.1))
    }

    fn next_value_seed<S: DeserializeSeed<'de>>(&mut self, seed: S) -> Result<S::Value, A::Error> {
        self.0.next_value_seed(Limited(seed, self.1))
    }
}

impl<'a, 'de, A: EnumAccess<'de>> EnumAccess<'de> for Limited<'a, A> {
    type Error = A::Error;
    type Variant = Limited<'a, A::Variant>;

    fn variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<(S::Value, Self::Variant), A::Error> {
        let (tag, content) = self.0.variant_seed(seed)?;
        Ok((tag, Limited(content, self.1)))
    }
}

impl<'de, A: VariantAccess<'de>> VariantAccess<'de> for Limited<'_, A> {
    type Error = A::Error;

    fn unit_variant(self) -> Result<(), A::Error> {
        self.0.unit_variant()
    }

    fn newtype_variant_seed<S: DeserializeSeed<'de>>(self, seed: S) -> Result<S::Value, A::Error> {
        self.0.newtype_variant_seed(Limited(seed, self.1))
    }

    fn tuple_variant<V: Visitor<'de>>(self, length: usize, visitor: V) -> Result<V::Value, A::Error> {
        self.0.tuple_variant(length, Limited(visitor, self.1))
    }

    fn struct_variant<V: Visitor<'de>>(self, fields: Names, visitor: V) -> Result<V::Value, A::Error> {
        self.0.struct_variant(fields, Limited(visitor, self.1))
    }
}

#[cfg(test)]
mod tests {
    use std::{collections::BTreeMap, net::IpAddr};

    use jurat_codec::encode;
    use serde::{Deserialize, Serialize};

    use super::{MAX_DEPTH, MAX_ELEMENTS, decode_update};

    #[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
    enum Tree {
        Boxed(Box<Self>),
        Empty,
        Leaf(String, i128, Option<char>, IpAddr),
        Pair(bool, Box<Self>),
        Named { inner: Box<Self> },
        List(Vec<Self>),
        Map(BTreeMap<Self, Self>),
        Wrapped(Wrapper),
    }

    #[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
    struct Wrapper(Option<Box<Tree>>);

    #[test]
    fn every_kind_of_nesting_is_limited() {
        let kinds: [fn(Tree) -> Tree; 7] = [
            |tree| Tree::Boxed(tree.into()),
            |tree| Tree::Pair(true, tree.into()),
            |tree| Tree::Named { inner: tree.into() },
            |tree| Tree::List(vec![Tree::Empty, tree]),
            |tree| Tree::Map([(tree, Tree::Empty)].into()),
            |tree| Tree::Map([(Tree::Empty, tree)].into()),
            |tree| Tree::Wrapped(Wrapper(Some(tree.into()))),
        ];
        for wrap in kinds {
            let leaf = || Tree::Leaf("a".into(), -1, None, [127, 0, 0, 1].into());
            let nested = |depth| (0..depth).fold(leaf(), |tree, _| wrap(tree));
            assert_eq!(decode_update::<Tree>(&encode(&nested(40))).unwrap(), nested(40));
            let error = decode_update::<Tree>(&encode(&nested(MAX_DEPTH))).unwrap_err();
            assert!(error.to_string().contains("more than 128 levels"), "{error}");
        }
    }

    #[test]
    #[expect(clippy::zero_sized_map_values, reason = "such a map is the subject")]
    fn elements_without_bytes_are_limited() {
        let half = MAX_ELEMENTS as u64 / 2;
        assert!(decode_update::<Vec<Vec<()>>>(&encode(&vec![half])).is_ok());
        assert!(decode_update::<Vec<Vec<()>>>(&encode(&vec![half; 3])).is_err());
        assert!(decode_update::<BTreeMap<(), [u8; 0]>>(&encode(&(half * 3))).is_err());
    }

    #[test]
    fn a_megabyte_of_nesting_does_not_overflow_the_stack() {
        assert!(decode_update::<Tree>(&vec![0; 1 << 20]).is_err());
    }
}
