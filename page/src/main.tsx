// The start of the page.

import { render } from "preact";
import { App } from "./app";
import { showControlCharacters } from "./control-characters";

showControlCharacters();
// The header of index.html stands in until this script has loaded.
document.body.replaceChildren();
render(<App />, document.body);
