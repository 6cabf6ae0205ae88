// Renders the manual into dist/, so that the page can link to it on a network without other hosts.

import { copyFileSync, globSync, readFileSync, writeFileSync } from "node:fs";
import { posix } from "node:path";
import { Marked } from "marked";

const DOCS = "../docs";

/**
 * Returns the name in dist/ of a file of the manual.
 * @param {string} path
 * @returns {string}
 */
function builtName(path) {
  return `manual.${path.replaceAll("/", ".").replace(/\.md$/, ".html")}`;
}

/**
 * Returns a page as HTML. A link to a file that is not among `paths` becomes its text.
 * @param {string} path
 * @param {string[]} paths
 * @returns {string}
 */
function rendered(path, paths) {
  /** @type {(href: string) => string | undefined} */
  const target = (href) => {
    const [file = "", anchor] = href.split("#");
    if (!file || /^https?:/.test(href)) return href;
    const own = posix.join(posix.dirname(path), file);
    return paths.includes(own) ? [builtName(own), anchor ?? []].flat().join("#") : undefined;
  };
  const marked = new Marked({
    walkTokens(token) {
      if (token.type === "link" || token.type === "image") token.href = target(token.href) ?? "";
    },
    renderer: {
      link({ href, tokens }) {
        return href ? false : this.parser.parseInline(tokens);
      },
      heading({ text, tokens, depth }) {
        const id = text
          .toLowerCase()
          .replace(/[^\p{L}\d _-]/gu, "")
          .replaceAll(" ", "-");
        return `<h${depth} id="${id}">${this.parser.parseInline(tokens)}</h${depth}>`;
      },
    },
  });
  return marked.parse(readFileSync(`${DOCS}/${path}`, "utf8"), { async: false });
}

/**
 * Writes all pages but those for developers.
 * @param {string} head The elements that load the style sheet and the icon.
 */
export function writeManual(head) {
  const paths = globSync(["README.md", "{guides,tutorials,reference}/**/*.md", "pictures/*.png"], {
    cwd: DOCS,
  });
  for (const path of paths) {
    const file = `dist/${builtName(path)}`;
    if (!path.endsWith(".md")) {
      copyFileSync(`${DOCS}/${path}`, file);
      continue;
    }
    const body = rendered(path, paths);
    const title = /<h1.*?>(.*?)<\/h1>/.exec(body)?.[1]?.replace(/<.*?>/g, "");
    const header = `<header class="top"><span class="brand">GenomDB</span><a href="${builtName("README.md")}">All pages</a></header>`;
    writeFileSync(
      file,
      `<!doctype html><html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width">
<title>${title} · GenomDB</title>${head}${header}<article class="manual">${body}</article>`,
    );
  }
}
