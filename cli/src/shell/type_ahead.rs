//! Lines that are typed or pasted while a statement runs.
//!
//! The terminal ends them with a line feed instead of Enter. Reedline reads on past a line feed, and discards the rest
//! when that submits a statement. So a line feed leaves the editor, and the keys from there on are replayed.

use std::{
    collections::VecDeque,
    io,
    sync::mpsc::{self, Receiver, Sender},
};

use reedline::{
    EditCommand, EditMode, Prompt, PromptEditMode, Reedline, ReedlineEvent, ReedlineRawEvent, Signal,
};

/// The event to which the line feed, Ctrl-J, must be bound.
pub(super) const LINE_FEED: ReedlineEvent = ReedlineEvent::ExecuteHostCommand(String::new());

/// An edit mode that sends a copy of each event.
struct Recorder(Box<dyn EditMode>, Sender<ReedlineEvent>);

impl EditMode for Recorder {
    fn parse_event(&mut self, event: ReedlineRawEvent) -> ReedlineEvent {
        let event = self.0.parse_event(event);
        let _shell_ended = self.1.send(event.clone());
        event
    }

    fn edit_mode(&self) -> PromptEditMode {
        self.0.edit_mode()
    }
}

/// A line editor that loses no line.
pub(super) struct LineReader {
    pub(super) editor: Reedline,
    recorded: Receiver<ReedlineEvent>,
    pending: VecDeque<ReedlineEvent>,
}

impl LineReader {
    pub(super) fn new(editor: Reedline, mode: Box<dyn EditMode>) -> Self {
        let (sender, recorded) = mpsc::channel();
        let editor = editor.with_edit_mode(Box::new(Recorder(mode, sender)));
        Self { editor, recorded, pending: VecDeque::new() }
    }

    /// Reads lines until their text is complete.
    pub(super) fn read(&mut self, prompt: &dyn Prompt, is_complete: fn(&str) -> bool) -> io::Result<Signal> {
        loop {
            let text = self.editor.current_buffer_contents();
            let edits = match self.pending.pop_front() {
                Some(ReedlineEvent::Enter | ReedlineEvent::ExecuteHostCommand(_)) if is_complete(text) => {
                    return self.submit(prompt);
                }
                Some(ReedlineEvent::Enter | ReedlineEvent::ExecuteHostCommand(_)) => {
                    vec![EditCommand::InsertNewline]
                }
                Some(ReedlineEvent::Edit(edits)) => edits,
                Some(ReedlineEvent::UntilFound(tab))
                    if matches!(tab.first(), Some(ReedlineEvent::Menu(_))) =>
                {
                    vec![EditCommand::InsertChar('\t')]
                }
                Some(ReedlineEvent::CtrlC) => vec![EditCommand::Clear],
                Some(ReedlineEvent::CtrlD) if text.is_empty() => return Ok(Signal::CtrlD),
                Some(_) => continue,
                None => {
                    let signal = self.editor.read_line(prompt)?;
                    let rest = self.recorded.try_iter().skip_while(|event| *event != LINE_FEED).collect();
                    let Signal::HostCommand(_) = signal else { return Ok(signal) };
                    self.pending = rest;
                    continue;
                }
            };
            self.editor.run_edit_commands(&edits);
        }
    }

    /// Shows the text after a prompt, and adds it to the history.
    fn submit(&mut self, prompt: &dyn Prompt) -> io::Result<Signal> {
        let mut editor =
            std::mem::replace(&mut self.editor, Reedline::create()).with_immediately_accept(true);
        let signal = editor.read_line(prompt);
        self.editor = editor.with_immediately_accept(false);
        signal
    }
}
