//! `docs/json.schema.json`: the tables of `docs/json.md`, for validators and code generators.

use crate::json::{
    definitions::Definitions,
    shape::Shape,
    tables::{HEADING, anchor_of, shape_in},
};

const HEAD: &str = r#"{
  "$schema": "https://json-schema.org/draft/2020-12/schema",
  "title": "The output of jurat --json",
  "description": "Each section of json.md has a definition under the name of its anchor, such as jurat-verify.",
  "$defs": {"#;

pub(crate) fn of_page(page: &str) -> String {
    let (mut commands, mut objects) = (Vec::new(), Vec::new());
    for section in page.split(HEADING).skip(1) {
        let heading = section.lines().next().unwrap();
        let lines: Vec<_> =
            section.lines().filter_map(shape_in).map(|shape| (String::new(), shape)).collect();
        for (_, shape) in &lines {
            name_objects(shape, &mut objects);
        }
        if !lines.is_empty() {
            let comment = format!("A line of {heading}.");
            commands.push((anchor_of(heading), Shape::OneOf { comment, variants: lines }));
        }
    }
    let definitions = Definitions { pointer: "#/$defs", shapes: [commands, objects].concat() };
    format!("{HEAD}\n    {}\n  }}\n}}\n", definitions.members("    "))
}

/// Adds the objects in a shape that are new, under the names of their types. A name that is taken gets a number.
fn name_objects(shape: &Shape, objects: &mut Vec<(String, Shape)>) {
    match shape {
        Shape::Object { name, fields, .. } if objects.iter().all(|(_, known)| known != shape) => {
            let mut names =
                [name.clone()].into_iter().chain((2..=u8::MAX).map(|number| format!("{name}{number}")));
            let free = names.find(|name| objects.iter().all(|(taken, _)| taken != name));
            objects.push((free.unwrap(), shape.clone()));
            for field in fields {
                name_objects(&field.shape, objects);
            }
        }
        Shape::Nullable(inner) | Shape::List(inner) | Shape::Map(inner) => name_objects(inner, objects),
        Shape::OneOf { variants, .. } => variants.iter().for_each(|(_, shape)| name_objects(shape, objects)),
        _ => {}
    }
}
