// The state of something that a page reads: its last value, how old that is, and whether a read is pending or has failed.
import { h } from './dom.js';
import { clock, duration } from './format.js';
import { redraw } from './page.js';

const retryMs = 3000;

export class Resource {
  value = null;
  error = null;
  isPending = false;
  startedAt = 0;
  receivedAt = 0;
  #read;
  #intervalMs;
  #maxAgeMs;
  #current = null;
  #timer = null;

  /** `read` takes an AbortSignal and returns the value. With `intervalMs`, it is repeated after that pause. */
  constructor(read, { intervalMs = null, maxAgeMs = Infinity } = {}) {
    this.#read = read;
    this.#intervalMs = intervalMs;
    this.#maxAgeMs = maxAgeMs;
  }

  /** Whether there is a value that can no longer be trusted. */
  get isStale() {
    return this.value !== null && (this.error !== null || Date.now() - this.receivedAt > this.#maxAgeMs);
  }

  /** The value, unless it is stale. */
  get fresh() {
    return this.isStale ? null : this.value;
  }

  /** Reads the value again. A read that is still pending is cancelled, so that it cannot overwrite a newer one. */
  async refresh() {
    this.#cancel();
    const { signal } = this.#current = new AbortController();
    Object.assign(this, { isPending: true, startedAt: Date.now() });
    redraw();
    const result = await this.#read(signal).then(
      value => ({ value, error: null, receivedAt: Date.now() }),
      error => ({ value: error.isDenied ? null : this.value, error }));
    if (signal.aborted) return;

    Object.assign(this, result, { isPending: false });
    const pauseMs = this.#intervalMs ?? (this.error?.isTransient ? retryMs : null);
    if (pauseMs !== null) this.#timer = setTimeout(() => this.refresh(), pauseMs);
    redraw();
  }

  /** Forgets the value and stops reading, because the page now shows something else. */
  clear() {
    this.#cancel();
    Object.assign(this, { value: null, error: null, isPending: false });
    redraw();
  }

  #cancel() {
    this.#current?.abort();
    clearTimeout(this.#timer);
  }
}

// Hidden from screen readers, which would otherwise repeat the whole notice every second.
const secondsSince = time =>
  Date.now() - time >= 2000 && h('span', { 'aria-hidden': 'true' }, ` (${duration(Date.now() - time)})`);

/** Says that a resource is loading, has failed or is out of date. The sign-in form explains a denied request. */
export function resourceNotice(resource, noun, reason = resource.error?.message) {
  const { error, isPending, isStale, value } = resource;
  const retry = error?.isTransient && ' Trying again.';
  if (isStale) {
    return h('p', { class: 'notice warning' },
      h('strong', null, `Out of date since ${clock(resource.receivedAt)}`, secondsSince(resource.receivedAt), '. '),
      reason ?? 'The server has not responded yet.', retry);
  }
  if (error && !error.isDenied) {
    return h('p', { class: 'notice failed' }, h('strong', null, `Failed to load ${noun}. `), reason, retry);
  }
  return isPending && !value && !error
    && h('p', { class: 'notice pending' }, `Loading ${noun}…`, secondsSince(resource.startedAt));
}
