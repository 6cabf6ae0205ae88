//! The prompt: lines are gathered until `;`, edited, coloured, completed and remembered by reedline.

use std::{
    borrow::Cow, fs::Permissions, os::unix::fs::PermissionsExt as _, path::Path, process::ExitCode, sync::Arc,
};

use reedline::{
    Color, ColumnarMenu, DefaultHinter, EditCommand, EditMode as ReedlineMode, Emacs, FileBackedHistory,
    KeyCode, KeyModifiers, Keybindings, MenuBuilder as _, Prompt, PromptEditMode, PromptHistorySearch,
    PromptViMode, Reedline, ReedlineEvent, ReedlineMenu, Signal, ValidationResult, Validator, Vi,
    default_emacs_keybindings, default_vi_insert_keybindings, default_vi_normal_keybindings,
    default_vi_visual_keybindings,
};
use tempfile::TempDir;

use super::{
    complete::NameCompleter,
    execute::{Shell, Stop},
    external_editor, foreign_commands,
    highlight::GqlHighlighter,
    names::Names,
    segment,
    settings_file::EditMode,
    type_ahead::{LINE_FEED, LineReader},
};
use crate::exit;

/// Lines that the history keeps.
const HISTORY_LINES_MAX: usize = 10_000;
/// The name of the menu that Tab opens.
const MENU: &str = "names";

/// The style of the prompt, and its keys.
#[derive(Clone, Copy, Debug)]
pub(super) struct PromptStyle {
    /// Whether the prompt has colours.
    pub(super) has_color: bool,
    /// The keys that edit a line.
    pub(super) edit_mode: EditMode,
}

/// Reads and runs statements until Ctrl-D or `\q`.
pub(super) fn run(shell: &mut Shell<'_>, style: PromptStyle) -> ExitCode {
    // A directory that only this user can write: no other one can put a link in the place of the edited file.
    let scratch =
        tempfile::Builder::new().prefix("gql-").permissions(Permissions::from_mode(0o700)).tempdir().ok();
    let editor = editor(Arc::clone(&shell.names), style, scratch.as_ref().map(TempDir::path));
    let mut reader = LineReader::new(editor, edit_mode(style.edit_mode));
    if !shell.printer.style.quiet {
        println!("GenomDB {}. Statements end in `;`, \\? shows help, \\q quits.", env!("CARGO_PKG_VERSION"));
    }
    loop {
        if let Some(text) = shell.prefill.take() {
            reader.editor.run_edit_commands(&[EditCommand::InsertString(text)]);
        }
        let text = match reader
            .read(&GqlPrompt { in_transaction: shell.connection.in_transaction() }, is_complete)
        {
            Ok(Signal::Success(text)) => text,
            Ok(Signal::CtrlD) => return ExitCode::from(exit::DONE),
            Ok(_) => continue,
            Err(error) => return exit::fail(exit::FAILED, &error),
        };
        // The history is saved before each run, in case the shell is killed; a missing history file was
        // reported.
        let _unsaved = reader.editor.sync_history();
        let text = foreign_commands::command(&text).unwrap_or(text);
        match shell.run(&text) {
            Ok(()) => {}
            Err(Stop::Quit) => return ExitCode::from(exit::DONE),
            Err(Stop::Failed(error)) => {
                let code = error.report();
                if error.is_broken_pipe() {
                    return code;
                }
            }
        }
    }
}

fn editor(names: Arc<Names>, style: PromptStyle, scratch: Option<&Path>) -> Reedline {
    let menu =
        ColumnarMenu::default().with_name(MENU).with_marker("> ").with_columns(4).with_column_padding(2);
    let mut editor = Reedline::create()
        .with_validator(Box::new(UntilSemicolon))
        .with_completer(Box::new(NameCompleter::new(names)))
        .with_menu(ReedlineMenu::EngineCompleter(Box::new(menu)))
        .with_quick_completions(true)
        .with_partial_completions(true)
        .with_ansi_colors(style.has_color)
        .use_bracketed_paste(true);
    if style.has_color {
        let hinter = DefaultHinter::default().with_style(Color::DarkGray.italic());
        editor = editor.with_highlighter(Box::new(GqlHighlighter)).with_hinter(Box::new(hinter));
    }
    // Ctrl-O opens the line in the user's editor.
    if let Some(scratch) = scratch {
        let mut command = std::process::Command::new("sh");
        command.args(["-c", &format!("{} \"$1\"", external_editor::editor()), "sh"]);
        editor = editor.with_buffer_editor(command, scratch.join("query.gql"));
    }
    match history() {
        Some(Ok(history)) => editor = editor.with_history(Box::new(history)),
        Some(Err(error)) => {
            eprintln!("note: the history is not saved: {error}; set XDG_STATE_HOME to a writable directory")
        }
        None => {}
    }
    editor
}

fn edit_mode(mode: EditMode) -> Box<dyn ReedlineMode> {
    match mode {
        EditMode::Emacs => Box::new(Emacs::new(with_menu(default_emacs_keybindings()))),
        EditMode::Vi => Box::new(Vi::new(
            with_menu(default_vi_insert_keybindings()),
            default_vi_normal_keybindings(),
            default_vi_visual_keybindings(),
        )),
    }
}

/// Binds Tab to the menu of names, Alt-Enter to another line, and the line feed.
fn with_menu(mut keys: Keybindings) -> Keybindings {
    let next = vec![ReedlineEvent::Menu(MENU.to_owned()), ReedlineEvent::MenuNext];
    keys.add_binding(KeyModifiers::NONE, KeyCode::Tab, ReedlineEvent::UntilFound(next));
    keys.add_binding(KeyModifiers::CONTROL, KeyCode::Char('j'), LINE_FEED);
    keys.add_binding(KeyModifiers::SHIFT, KeyCode::BackTab, ReedlineEvent::MenuPrevious);
    keys.add_binding(
        KeyModifiers::ALT,
        KeyCode::Enter,
        ReedlineEvent::Edit(vec![EditCommand::InsertNewline]),
    );
    keys
}

fn history() -> Option<reedline::Result<FileBackedHistory>> {
    Some(FileBackedHistory::with_file(HISTORY_LINES_MAX, crate::state::directory()?.join("history")))
}

/// Lets Enter run a text only if it ends with `;` or a `\` command, or is a plain word such as `exit`.
fn is_complete(text: &str) -> bool {
    segment::is_finished(text) || foreign_commands::command(text).is_some()
}

struct UntilSemicolon;

impl Validator for UntilSemicolon {
    fn validate(&self, text: &str) -> ValidationResult {
        match is_complete(text) {
            true => ValidationResult::Complete,
            false => ValidationResult::Incomplete,
        }
    }
}

struct GqlPrompt {
    in_transaction: bool,
}

impl Prompt for GqlPrompt {
    fn render_prompt_left(&self) -> Cow<'_, str> {
        Cow::Borrowed(if self.in_transaction { "gql*" } else { "gql" })
    }

    fn render_prompt_right(&self) -> Cow<'_, str> {
        Cow::Borrowed("")
    }

    fn render_prompt_indicator(&self, mode: PromptEditMode) -> Cow<'_, str> {
        Cow::Borrowed(match mode {
            PromptEditMode::Vi(PromptViMode::Normal) => ": ",
            _ => "> ",
        })
    }

    fn render_prompt_multiline_indicator(&self) -> Cow<'_, str> {
        Cow::Borrowed("  -> ")
    }

    fn render_prompt_history_search_indicator(&self, search: PromptHistorySearch) -> Cow<'_, str> {
        Cow::Owned(format!("(history: {}) ", search.term))
    }
}
