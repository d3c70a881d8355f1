//! Changes to TOML tables that keep the comments which `toml_edit` attaches to a value.

use toml_edit::{Item, RawString, TableLike, Value};

/// Sets a value. The comments above and behind an earlier one stay.
pub(super) fn set(table: &mut dyn TableLike, key: &str, mut value: Value) {
    if let Some(old) = table.get_mut(key).and_then(Item::as_value_mut) {
        *value.decor_mut() = old.decor().clone();
        *old = value;
    } else {
        table.insert(key, Item::Value(value));
    }
}

/// Returns the spaces and comments before or behind an item.
pub(super) fn text(decoration: Option<&RawString>) -> &str {
    decoration.and_then(RawString::as_str).unwrap_or_default()
}
