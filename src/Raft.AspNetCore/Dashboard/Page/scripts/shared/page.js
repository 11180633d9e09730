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

/** Renders the page once the current changes of state are complete. */
export function redraw() {
  if (isScheduled || !describePage) return;
  isScheduled = true;
  queueMicrotask(() => {
    isScheduled = false;
    const { title, body } = describePage();
    if (document.title !== title) document.title = title;
    render(document.getElementById('page'), body);
  });
}
