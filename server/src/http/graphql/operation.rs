//! Rewrites an operation without fragments and variables, and with one field for each key of the response.
//!
//! These are the steps "Field Collection" and "Coercing Variable Values" of the specification. The library would
//! resolve each occurrence of a field on its own, and then merge the rows of different queries by position.

use std::collections::HashMap;

use async_graphql::{
    Name, PathSegment, Positioned, Response, ServerError, ServerResult, Variables,
    parser::types::{
        Directive, DocumentOperations, ExecutableDocument, Field, OperationDefinition, Selection,
        SelectionSet, VariableDefinition,
    },
};
use async_graphql_value::{ConstValue, Value};

/// The most bytes of variables, each counted once per use: as if every query of a request used all of them.
const VARIABLE_BYTES_MAX: usize = 5 << 20;
/// The key of a field that stands in where all are skipped: the library has no empty objects. No document can name it.
const PLACEHOLDER: &str = "";

type Arguments = Vec<(Positioned<Name>, Positioned<Value>)>;

pub(super) struct Operation(Positioned<OperationDefinition>);

impl Operation {
    /// Rewrites the operation `name`, or the only one, of a valid document.
    pub(super) fn expand(
        document: &ExecutableDocument,
        name: Option<&str>,
        variables: &Variables,
    ) -> ServerResult<Self> {
        let found =
            document.operations.iter().find(|(own, _)| name.is_none() || own.map(Name::as_str) == name);
        let (_, Positioned { node: operation, pos }) =
            found.ok_or_else(|| ServerError::new("the document has no such operation", None))?;
        let mut expansion = Expansion { document, operation, variables, variable_bytes: 0 };
        let expanded = OperationDefinition {
            ty: operation.ty,
            variable_definitions: Vec::new(),
            directives: Vec::new(),
            selection_set: Positioned::new(expansion.selections(&[&operation.selection_set.node])?, *pos),
        };
        Ok(Self(Positioned::new(expanded, *pos)))
    }

    pub(super) fn document(&self) -> ExecutableDocument {
        ExecutableDocument {
            operations: DocumentOperations::Single(self.0.clone()),
            fragments: HashMap::new(),
        }
    }

    /// Gives errors their paths, and removes placeholders. No page may be null, so one that fails makes `data` null.
    pub(super) fn complete(&self, mut response: Response) -> Response {
        let root = &self.0.node.selection_set.node;
        for error in &mut response.errors {
            response.data = ConstValue::Null;
            if let Some(failed) = fields(root).find(|field| error.locations == [field.pos]) {
                error.path = vec![PathSegment::Field(failed.node.response_key().to_string())];
            }
        }
        if let ConstValue::Object(pages) = &mut response.data {
            // The library lists them as they finish.
            pages.sort_by_cached_key(|key, _| {
                fields(root).position(|field| field.node.response_key().node == *key)
            });
        }
        remove_placeholders(root, &mut response.data);
        response
    }
}

fn fields(set: &SelectionSet) -> impl Iterator<Item = &Positioned<Field>> {
    set.items
        .iter()
        .filter_map(|item| if let Selection::Field(field) = &item.node { Some(field) } else { None })
}

fn remove_placeholders(set: &SelectionSet, value: &mut ConstValue) {
    match value {
        _ if set.items.is_empty() => {}
        ConstValue::List(items) => items.iter_mut().for_each(|item| remove_placeholders(set, item)),
        ConstValue::Object(entries) => {
            entries.shift_remove(PLACEHOLDER);
            for Positioned { node: field, .. } in fields(set) {
                if let Some(inner) = entries.get_mut(&field.response_key().node) {
                    remove_placeholders(&field.selection_set.node, inner);
                }
            }
        }
        _ => {}
    }
}

struct Expansion<'d> {
    document: &'d ExecutableDocument,
    operation: &'d OperationDefinition,
    variables: &'d Variables,
    variable_bytes: usize,
}

impl<'d> Expansion<'d> {
    /// Merges selection sets. Fields that conflict stay apart, so that the validation of the result reports them.
    fn selections(&mut self, sets: &[&'d SelectionSet]) -> ServerResult<SelectionSet> {
        let mut waiting = Vec::from_iter(sets.iter().flat_map(|set| &set.items).rev());
        let mut merged: Vec<(Field, Vec<&SelectionSet>)> = Vec::new();
        let mut skipped = None;
        while let Some(selection) = waiting.pop() {
            if self.is_skipped(selection.node.directives())? {
                skipped = Some(selection.pos);
                continue;
            }
            // The schema has neither interfaces nor unions, so every valid fragment applies.
            match &selection.node {
                Selection::InlineFragment(fragment) => {
                    waiting.extend(fragment.node.selection_set.node.items.iter().rev());
                }
                Selection::FragmentSpread(spread) => {
                    let fragment = self.document.fragments.get(&spread.node.fragment_name.node);
                    waiting.extend(fragment.iter().flat_map(|it| &it.node.selection_set.node.items).rev());
                }
                Selection::Field(Positioned { node: own, .. }) => {
                    let arguments = self.arguments(&own.arguments)?;
                    let new = Field { alias: own.alias.clone(), arguments, ..field(own.name.clone()) };
                    match merged.iter_mut().find(|(known, _)| is_same(known, &new)) {
                        Some((_, sets)) => sets.push(&own.selection_set.node),
                        None => merged.push((new, vec![&own.selection_set.node])),
                    }
                }
            }
        }
        if let Some(pos) = skipped.filter(|_| merged.is_empty()) {
            let [alias, name] = [PLACEHOLDER, "__typename"].map(|name| Positioned::new(Name::new(name), pos));
            merged.push((Field { alias: Some(alias), ..field(name) }, Vec::new()));
        }
        let mut items = Vec::new();
        for (mut field, sets) in merged {
            field.selection_set.node = self.selections(&sets)?;
            let pos = field.response_key().pos;
            items.push(Positioned::new(Selection::Field(Positioned::new(field, pos)), pos));
        }
        Ok(SelectionSet { items })
    }

    /// Evaluates `@skip` and `@include`, the only directives of selections.
    fn is_skipped(&self, directives: &[Positioned<Directive>]) -> ServerResult<bool> {
        for Positioned { node, pos } in directives {
            let condition = match node.get_argument("if").map(|argument| &argument.node) {
                Some(Value::Variable(name)) => match self.value_of(name) {
                    // The specification refuses a variable without a value, but released clients may rely on false.
                    None => false,
                    Some(ConstValue::Boolean(condition)) => *condition,
                    Some(_) => {
                        return Err(ServerError::new(
                            format!("`@{}` needs true or false", node.name),
                            Some(*pos),
                        ));
                    }
                },
                constant => constant == Some(&Value::Boolean(true)),
            };
            if condition == (node.name.node == "skip") {
                return Ok(true);
            }
        }
        Ok(false)
    }

    fn arguments(&mut self, arguments: &Arguments) -> ServerResult<Arguments> {
        let mut bound = Vec::new();
        for (name, Positioned { node, pos }) in arguments {
            let value = self.value(node).map_err(|message| ServerError::new(message, Some(*pos)))?;
            bound.extend(value.map(|value| (name.clone(), Positioned::new(value, *pos))));
        }
        Ok(bound)
    }

    /// Replaces variables. One without a value leaves its argument or input field out, and is null in a list.
    fn value(&mut self, value: &Value) -> Result<Option<Value>, String> {
        Ok(Some(match value {
            Value::Variable(name) => return self.variable(name),
            Value::List(items) => {
                let items = items.iter().map(|item| self.value(item).map(Option::unwrap_or_default));
                Value::List(items.collect::<Result<_, _>>()?)
            }
            Value::Object(entries) => {
                let entries = entries.iter().filter_map(|(name, value)| {
                    Some(self.value(value).transpose()?.map(|value| (name.clone(), value)))
                });
                Value::Object(entries.collect::<Result<_, _>>()?)
            }
            constant => constant.clone(),
        }))
    }

    fn definition(&self, name: &Name) -> Option<&'d VariableDefinition> {
        let mut definitions = self.operation.variable_definitions.iter().map(|definition| &definition.node);
        definitions.find(|definition| definition.name.node == *name)
    }

    fn value_of(&self, name: &Name) -> Option<&'d ConstValue> {
        self.variables.get(name).or_else(|| Some(&self.definition(name)?.default_value.as_ref()?.node))
    }

    fn variable(&mut self, name: &Name) -> Result<Option<Value>, String> {
        let definition =
            self.definition(name).ok_or_else(|| format!("the variable `${name}` is not defined"))?;
        let value = self.value_of(name);
        if value.is_none() && !definition.var_type.node.nullable {
            return Err(format!("the variable `${name}` needs a value"));
        }
        self.variable_bytes += value.map_or(0, |value| value.to_string().len());
        if self.variable_bytes > VARIABLE_BYTES_MAX {
            return Err(format!("the uses of variables add up to more than {VARIABLE_BYTES_MAX} bytes"));
        }
        Ok(value.cloned().map(ConstValue::into_value))
    }
}

fn field(name: Positioned<Name>) -> Field {
    let selection_set = Positioned::new(SelectionSet::default(), name.pos);
    Field { alias: None, name, arguments: Vec::new(), directives: Vec::new(), selection_set }
}

fn is_same(one: &Field, other: &Field) -> bool {
    one.response_key() == other.response_key()
        && one.name == other.name
        && one.arguments.len() == other.arguments.len()
        && one.arguments.iter().all(|(name, value)| other.get_argument(&name.node) == Some(value))
}
