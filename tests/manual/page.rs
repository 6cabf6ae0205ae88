//! The blocks of a page that can be run, with the output that the page shows.

/// The language of a block.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Language {
    /// GQL.
    Statements,
    /// Commands of a shell.
    Commands,
}

/// A block of a page.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Block {
    pub(crate) language: Language,
    pub(crate) text: String,
    /// The number of its first line on the page.
    pub(crate) line: usize,
    /// The result that the page shows after the block.
    pub(crate) shown: Option<String>,
}

/// Returns the blocks of a page that are run, in their order.
pub(crate) fn blocks(page: &str) -> Vec<Block> {
    let mut blocks: Vec<Block> = Vec::new();
    // Whether only blank lines are between the last block and this line.
    let (mut follows, mut is_run) = (false, true);
    let mut lines = page.lines().zip(1..);
    while let Some((line, number)) = lines.next() {
        let Some(info) = line.strip_prefix("```") else {
            follows &= line.trim().is_empty();
            is_run = !line.starts_with("<!-- not run:");
            continue;
        };
        let inside = lines.by_ref().map(|(line, _)| line).take_while(|line| !line.starts_with("```"));
        let text = inside.fold(String::new(), |text, line| text + line + "\n");
        let language = match info {
            "sql" => Language::Statements,
            "sh" => Language::Commands,
            "text" if follows => {
                if let Some(block) = blocks.last_mut() {
                    block.shown = Some(text);
                }
                follows = false;
                continue;
            }
            _ => {
                follows = false;
                continue;
            }
        };
        follows = std::mem::replace(&mut is_run, true);
        if follows {
            blocks.push(Block { language, text, line: number + 1, shown: None });
        }
    }
    blocks
}

#[test]
fn blocks_of_a_page() {
    let page = "# A\n```sql\nSELECT 1;\n```\n\n```text\n1\n```\n```text\n2\n```\n<!-- not run: x -->\n```sh\na\n```\n```text\n3\n```\n\
                ```sh\nls\n```\nand\n```text\n4\n```\n";
    let statements = Block {
        language: Language::Statements,
        text: "SELECT 1;\n".to_owned(),
        line: 3,
        shown: Some("1\n".to_owned()),
    };
    let commands = Block { language: Language::Commands, text: "ls\n".to_owned(), line: 20, shown: None };
    assert_eq!(blocks(page), [statements, commands]);
}
