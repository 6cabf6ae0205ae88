//! Functions of the attributes of features.

use std::sync::LazyLock;

use arrow::datatypes::DataType;

use super::{Function, Parameter, attribute_access::all_values};

pub(super) static FUNCTIONS: LazyLock<Vec<Function>> = LazyLock::new(|| {
    vec![Function {
        name: "attribute_values",
        aliases: &[],
        forms: &[&[Parameter::Attributes, Parameter::Name]],
        variadic: false,
        returns: DataType::new_list(DataType::Utf8, true),
        purpose: "Lists all values of an attribute that may repeat, such as `tag` or `Parent`; `attributes['tag']` is the first.",
        example: ("attribute_values(MAP {'tag': 'basic'}, 'tag')", "[basic]"),
        evaluate: |arguments| all_values(&arguments.array(0)?, &arguments.text(1)?),
    }]
});
