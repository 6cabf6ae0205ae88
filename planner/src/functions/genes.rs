//! The names of the gene that a feature belongs to.

use std::sync::{Arc, LazyLock};

use arrow::{
    array::{ListBuilder, StringBuilder},
    datatypes::DataType,
};
use genomdb_genome::feature::gene_names;

use super::{Function, Parameter, attribute_access::Maps};

pub(super) static FUNCTIONS: LazyLock<Vec<Function>> = LazyLock::new(|| {
    vec![Function {
        name: "gene_names",
        aliases: &[],
        forms: &[&[Parameter::Text, Parameter::Attributes]],
        variadic: false,
        returns: DataType::new_list(DataType::Utf8, true),
        purpose: "Returns the names, and then the IDs, that the attributes of a feature give to its gene, by the feature's type.",
        example: ("gene_names('gene', MAP {'ID': 'g1', 'Name': 'TP53'})", "[TP53, g1]"),
        evaluate: |arguments| {
            let (kinds, maps) = (arguments.text(0)?, arguments.array(1)?);
            let (attributes, mut lists) = (Maps::new(&maps)?, ListBuilder::new(StringBuilder::new()));
            for (row, kind) in kinds.iter().enumerate() {
                lists.append_value(gene_names(kind.unwrap_or_default(), attributes.entries(row)).map(Some));
            }
            Ok(Arc::new(lists.finish()))
        },
    }]
});
