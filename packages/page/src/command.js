// Commands for people to paste into a POSIX shell. Strangers choose ids and names, so each value stays one word.

import { element } from "./dom.js";
import { printable } from "./text.js";

/** Returns a value as one word, unless the page would show it as something else. @param {string} value */
function quoted(value) {
  if (printable(value) !== value) return null;
  return /^[\w:./@+-]+$/.test(value) ? value : `'${value.replaceAll("'", "'\\''")}'`;
}

/** Only literals go in unquoted. Each other value comes with a placeholder, which is shown if it has hidden characters. */
export class Command {
  /** @param {string} start The fixed words, such as `jurat use`. */
  constructor(start) {
    this.start = start.split(" ");
    /** @type {string[]} */
    this.operands = [];
    /** @type {string[]} */
    this.options = [];
    /** An operand begins with `-`, and so has to follow `--`. */
    this.needsSeparator = false;
  }

  /** @param {string} value @param {string} placeholder */
  operand(value, placeholder) {
    this.needsSeparator ||= value.startsWith("-");
    this.operands.push(quoted(value) ?? placeholder);
    return this;
  }

  /** Adds fixed options, such as `--key KEY`. @param {string} words */
  flag(words) {
    this.options.push(...words.split(" "));
    return this;
  }

  /** The equals sign keeps a value from passing for an option. @param {string} name @param {string} value @param {string} placeholder */
  option(name, value, placeholder) {
    const word = quoted(value) ?? placeholder;
    this.options.push(...(value.startsWith("-") ? [`${name}=${word}`] : [name, word]));
    return this;
  }

  /** Returns the command on a line of its own, with a button that copies it. */
  show() {
    const { start, operands, options } = this;
    return commandLine([
      ...start,
      ...(this.needsSeparator ? [...options, "--", ...operands] : [...operands, ...options]),
    ]);
  }
}

/** @param {string[]} words Quoted for the shell. */
function commandLine(words) {
  const shown = words.flatMap((word, at) => [at > 0 && " ", element("span", { className: "unbroken" }, word)]);
  /** @param {Event} event */
  async function onclick({ target }) {
    const button = /** @type {HTMLElement} */ (target);
    try {
      await navigator.clipboard.writeText(words.map(printable).join(" "));
      button.textContent = "Copied";
    } catch {
      // A page over plain HTTP has no clipboard.
      getSelection()?.selectAllChildren(button.previousSibling ?? button);
    }
  }
  const copy = element("button", { type: "button", onclick }, "Copy");
  return element("div", { className: "command" }, element("code", {}, ...shown), copy);
}

/**
 * Shows a node's message. The node has quoted its commands, and indented each on a line of its own.
 * @param {string} message
 * @param {string[]} advice Only the commands in these texts count, since other messages may quote a stranger.
 * @param {(text: string, at: number) => Node} showText
 */
export function withCommands(message, advice, showText) {
  const commands = advice.flatMap((text) => text.split("\n")).filter((line) => line.startsWith("    "));
  return message
    .split("\n")
    .map((line, at) => (commands.includes(line) ? commandLine([line.trim()]) : showText(line, at)));
}
