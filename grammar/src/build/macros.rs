//! Builds the definition of a macro.

use super::{Build, Result, run};
use crate::ast::{Expr, Ident, Macro, MacroBody};
use crate::limits::Limits;
use crate::parser::{Node, Rule};
use crate::span::Span;

/// A macro, ready for one call.
pub(crate) struct Definition {
    pub(crate) parameters: Vec<(Ident, Option<Expr>)>,
    pub(crate) body: MacroBody,
    /// The names in the body.
    pub(crate) words: Vec<String>,
}

/// Parses the statement `CREATE MACRO …`; all its parts get the span of a call.
pub(crate) fn definition(text: &str, call: Span) -> Option<Definition> {
    let (build, root) = run(Rule::statement_text, text, Span::new(0, text.len()), &Limits::default()).ok()?;
    let build = Build { call_of_macro: Some(call), ..build };
    let node = root.into_inner().flatten().find(|kid| kid.as_rule() == Rule::create_macro)?;
    let parts = node.clone().into_inner().next_back()?.into_inner().flatten();
    let names = parts.filter(|kid| matches!(kid.as_rule(), Rule::word | Rule::quoted));
    let words = names.map(|kid| build.ident(&kid).folded()).collect();
    let Macro { parameters, body } = build.definition_of_macro(node).ok()?;
    Some(Definition { parameters, body, words })
}

impl Build<'_> {
    /// Builds the rule `create_macro`.
    pub(super) fn definition_of_macro(&self, node: Node<'_>) -> Result<Macro> {
        if let Some(kid) = node.clone().into_inner().flatten().find(|kid| kid.as_rule() == Rule::placeholder)
        {
            return self.invalid(self.span(&kid), "a macro has no placeholders; give it a parameter");
        }
        let (mut parameters, mut body) = (Vec::<(Ident, _)>::new(), None);
        for kid in node.clone().into_inner() {
            match kid.as_rule() {
                Rule::parameter => {
                    let name = self.first_ident(&kid)?;
                    if parameters.iter().any(|(other, _)| other.folded() == name.folded()) {
                        return self.invalid(name.at.0, format!("two parameters are named `{name}`"));
                    }
                    parameters.push((name, self.exprs(kid)?.pop()));
                }
                Rule::expr => body = Some(MacroBody::Value(self.expr(kid)?)),
                Rule::query => body = Some(MacroBody::Table(Box::new(self.query(kid)?))),
                _ => {}
            }
        }
        Ok(Macro { parameters, body: body.ok_or_else(|| self.missing(self.span(&node), "a body"))? })
    }
}
