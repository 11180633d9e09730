// The URL holds the group, the view and its filters, so that it can be shared, and Back works. The cursors of the pages that
// led to the current one are in the history's state.
import { h } from '../shared/dom.js';
import { dataUrl } from '../shared/urls.js';

// A cursor contains a key, which may be too long for a request line.
const maxUrlCursorLength = 2000;
let onChange = null;

/** Returns the URL's parameters, and the `cursors` that lead to the current page. */
export function readLocation() {
  const { cursor, ...parameters } = Object.fromEntries(new URLSearchParams(location.search));
  return { parameters, cursors: history.state?.cursors ?? (cursor ? [cursor] : []) };
}

/** Calls an async function whenever the location changes. */
export function onNavigation(listener) {
  onChange = listener;
  addEventListener('popstate', listener);
}

function urlOf(parameters, cursors) {
  const cursor = cursors.at(-1);
  return dataUrl({ ...parameters, cursor: cursor?.length <= maxUrlCursorLength ? cursor : null });
}

/** Shows another location, and completes when that has loaded or failed. */
export function navigate(parameters, cursors = []) {
  const url = new URL(urlOf(parameters, cursors), location.href).href;
  const isSame = url === location.href && cursors.length === readLocation().cursors.length;
  history[isSame ? 'replaceState' : 'pushState']({ cursors }, '', url);
  return onChange();
}

/** A link within the Data page. */
export function link(content, parameters, { cursors = [], ...props } = {}) {
  const onclick = event => {
    if (event.ctrlKey || event.metaKey || event.shiftKey || event.altKey) return;
    event.preventDefault();
    const anchor = event.currentTarget;
    navigate(parameters, cursors);
    // The link usually disappears with its list, so the keyboard continues at the new list's heading.
    if (!anchor.closest('#views')) document.getElementById('title')?.focus();
  };
  return h('a', { href: urlOf(parameters, cursors), onclick, ...props }, content);
}
