// The URL holds the group, the view and its filters, so that it can be shared, and Back works. A cursor leads only forward, so
// the history's state has those of the earlier pages. For a copied link, the URL's fragment has the last of them.
import { h } from '../shared/dom.js';
import { dataUrl } from '../shared/urls.js';

// A cursor contains a key, which may be too long for a request line.
const maxUrlCursorLength = 2000;
let onChange = null;

// In the fragment, an empty cursor stands for the first page.
function readEarlierCursors() {
  const earlier = new URLSearchParams(location.hash.slice(1)).getAll('from');
  return earlier[0] === '' ? earlier.slice(1) : [null, ...earlier];
}

function fragmentOf(cursors) {
  const earlier = ['', ...cursors.slice(0, -1)];
  let fragment = '';
  while (earlier.length > 0 && earlier.at(-1) !== null && fragment.length + earlier.at(-1).length < maxUrlCursorLength) {
    fragment = `&from=${encodeURIComponent(earlier.pop())}${fragment}`;
  }
  return fragment.replace('&', '#');
}

/** Returns the URL's parameters, and the `cursors` that lead to the current page. A null stands for unknown ones. */
export function readLocation() {
  const { cursor, ...parameters } = Object.fromEntries(new URLSearchParams(location.search));
  return { parameters, cursors: history.state?.cursors ?? (cursor ? [...readEarlierCursors(), cursor] : []) };
}

/** Calls an async function whenever the location changes. */
export function onNavigation(listener) {
  onChange = listener;
  addEventListener('popstate', async ({ state }) => {
    const url = location.href;
    await listener();
    // The browser has tried this already, but while the list was still empty.
    requestAnimationFrame(() => {
      if (state?.scrollY == null || url !== location.href) return;
      [...document.links].find(anchor => anchor.href === state.leftFor)?.focus({ preventScroll: true });
      scrollTo(0, state.scrollY);
    });
  });
}

function urlOf(parameters, cursors) {
  const cursor = cursors.at(-1);
  return cursor?.length <= maxUrlCursorLength ? dataUrl({ ...parameters, cursor }) + fragmentOf(cursors) : dataUrl(parameters);
}

/** Shows another location, and completes when that has loaded or failed. */
export function navigate(parameters, cursors = []) {
  const url = new URL(urlOf(parameters, cursors), location.href).href;
  const isSame = url === location.href && cursors.length === readLocation().cursors.length;
  history.replaceState({ ...history.state, scrollY, leftFor: url }, '');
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
