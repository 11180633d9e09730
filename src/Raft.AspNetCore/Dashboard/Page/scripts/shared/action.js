// The state of something that the user starts: pending, and then done, incomplete, failed or of unknown outcome.
import { h } from './dom.js';
import { clock } from './format.js';
import { redraw } from './page.js';

const headings = { done: 'Done', incomplete: 'Incomplete', failed: 'Failed', unknown: 'Outcome unknown' };
const finished = new Set();

export const done = text => ({ state: 'done', text });

export const incomplete = text => ({ state: 'incomplete', text });

/** Describes an error, after whatever `progress` had been made. */
export const failure = (error, progress = '') => error.isUnknown
  ? { state: 'unknown', text: `${progress}${error.message} The change may have been applied. Check before you repeat it.` }
  : { state: 'failed', text: `${progress}${error.message}` };

export class Action {
  status = null;
  isRunning = false;

  /** Runs `work`, which gets a function to report its progress, and returns its result, or nothing if it was cancelled. */
  async run(work) {
    if (this.isRunning) return;
    // An earlier result would pass for this action's.
    finished.forEach(action => action.dismiss());
    this.isRunning = true;
    const result = await work(text => this.#show({ state: 'pending', text })).catch(error => failure(error));
    this.isRunning = false;
    finished.add(this);
    this.#show(result ? { ...result, time: Date.now() } : null);
  }

  dismiss() {
    if (finished.delete(this)) this.#show(null);
  }

  #show(status) {
    this.status = status;
    redraw();
  }
}

/** A button that starts an action. It is not `disabled` while that runs, because it would lose the focus. */
export const actionButton = (action, text, props) =>
  h('button', { key: text, 'aria-disabled': action.isRunning && 'true', ...props }, text);

// A control at the bottom of the screen has its notice just below the edge. A user who has scrolled away is left alone.
function reveal(notice) {
  const { top } = notice.getBoundingClientRect();
  if (top > 0 && top < innerHeight + 100) notice.scrollIntoView({ block: 'nearest' });
}

/** Shows an action's state. Put it next to the action's controls. */
export function actionStatus(action, props) {
  const { state, text, time } = action.status ?? {};
  const classes = `notice ${state}${time ? ' result' : ''}`;
  return h('div', { role: 'status', ...props }, state && h('p', { key: state, class: classes, whenAdded: reveal },
    time && h('strong', null, `${headings[state]} at ${clock(time)}. `),
    text,
    time && h('button', { type: 'button', class: 'link', onclick: () => action.dismiss() }, 'Dismiss')));
}
