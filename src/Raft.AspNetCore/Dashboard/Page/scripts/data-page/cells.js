// Shows IDs, times and values of any length in a table's cell.
import { h } from '../shared/dom.js';

const maxUnbrokenLength = 48;
const previewLength = 300;

export const detail = content => content && h('small', null, content);

/** The start of a text. */
export const shorten = (text, length = 100) => text.length <= length ? text : `${text.slice(0, length).toWellFormed()}…`;

/** Text as it is stored. If it is long, only its start shows until the user opens it. */
export function text(preview, whole = preview) {
  if (preview.length <= previewLength) return h('code', null, preview);
  return h('details', null,
    h('summary', null, h('code', null, shorten(preview, previewLength))),
    h('pre', { tabindex: 0 }, whole));
}

export const json = value => text(JSON.stringify(value, null, 1).replace(/\n */g, ' '), JSON.stringify(value, null, 2));

/** An ID or a name. It stays on one line unless it is very long. */
export const id = name =>
  name.length <= maxUnbrokenLength ? h('code', { class: 'unbroken' }, name) : h('div', { class: 'long' }, text(name));

/** An ID as the content of a link, which cannot hold a disclosure. */
export const linkText = name => h('code', { class: name.length <= maxUnbrokenLength && 'unbroken' }, shorten(name));

/** A time in UTC, as raftctl takes it. */
export function date(time, { hasMilliseconds = false } = {}) {
  if (!time) return null;
  const exact = new Date(time).toISOString();
  return h('time', { datetime: exact }, `${exact.slice(0, hasMilliseconds ? -1 : -5).replace('T', ' ')} UTC`);
}
