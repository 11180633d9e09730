// The render loop. A page is one function from its state to a description; whatever changes the state calls redraw.
import { render } from './dom.js';

const tickMs = 500;
let describePage = null;
let isScheduled = false;

/** Starts to show a page. `describe` returns its `title` and its `body`. */
export function mount(describe) {
  describePage = describe;
  // Figures grow old without any event.
  setInterval(redraw, tickMs);
  redraw();
}

// The control that had the focus is gone or disabled, as after an action. The keyboard continues as near to it as possible.
function refocus(ancestors) {
  ancestors.filter(element => element.isConnected).some(element => {
    if (!element.hasAttribute('tabindex')) element.tabIndex = -1;
    element.focus({ preventScroll: true });
    return document.activeElement === element;
  });
}

const ancestorsOf = ({ parentElement: parent }) => parent?.closest('#page') ? [parent, ...ancestorsOf(parent)] : [];

/** Renders the page once the current changes of state are complete. */
export function redraw() {
  if (isScheduled || !describePage) return;
  isScheduled = true;
  queueMicrotask(() => {
    isScheduled = false;
    const { title, body } = describePage();
    if (document.title !== title) document.title = title;
    const focused = document.activeElement;
    const ancestors = ancestorsOf(focused);
    render(document.getElementById('page'), body);
    if (document.activeElement !== focused || focused.disabled) refocus(ancestors);
  });
}
