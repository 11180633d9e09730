// Sends every request of the dashboard. Each one ends in time, with its JSON body or with a RequestError.
import { duration, sentence } from './format.js';
import { getToken } from './token.js';
import { query } from './urls.js';

// Longer than the server's own timeout, whose error says more.
const defaultTimeoutMs = 15_000;

export class RequestError extends Error {
  /** `status` is missing if there was no response. `isUnknown` means that a change may have been applied. */
  constructor(message, { status, isUnknown = false }) {
    super(message);
    this.status = status;
    this.isUnknown = isUnknown;
  }

  /** Whether the caller lacks a login or a role. */
  get isDenied() {
    return this.status === 401 || this.status === 403;
  }

  /** Whether the same request may succeed later. */
  get isTransient() {
    return this.status === undefined || this.status === 429 || this.status >= 500;
  }
}

/** Sends a request. `signal` cancels it, and `reviver` is passed to JSON.parse. */
export async function request(method, path, { parameters = {}, headers, body, timeoutMs = defaultTimeoutMs, signal, reviver }) {
  const isChange = method !== 'GET';
  const timeout = AbortSignal.timeout(timeoutMs);
  const token = getToken();
  let response;
  let text;
  try {
    response = await fetch(path + query(parameters), {
      method,
      headers: {
        ...headers,
        ...token && { Authorization: `Bearer ${token}` },
        ...body && { 'Content-Type': 'application/json' },
      },
      body: body && JSON.stringify(body),
      redirect: 'manual',
      signal: signal ? AbortSignal.any([signal, timeout]) : timeout,
    });
    text = await response.text();
  } catch {
    const message = timeout.aborted
      ? `The server did not respond within ${duration(timeoutMs)}.`
      : 'The connection to the server failed.';
    throw new RequestError(message, { isUnknown: isChange });
  }

  const { status } = response;
  if (response.type === 'opaqueredirect') {
    throw new RequestError('The server redirected the request. Reload to log in, or open the leader\'s dashboard.', { status });
  }
  const json = parse(text, reviver);
  if (response.ok && json) return json;
  if (typeof json?.error === 'string') {
    throw new RequestError(sentence(json.error), { status, isUnknown: isChange && json.outcome !== 'notDone' });
  }

  if (status === 414 || status === 431) {
    throw new RequestError('A key in the request is too long for the web server. Search by a shorter prefix.', { status });
  }

  // A proxy has responded, and may have forwarded the request first.
  const isRefused = status >= 400 && status < 500;
  throw new RequestError(
    `The response had status ${status}, and was not from Raft. Check the proxy, or reload to log in.`,
    { status, isUnknown: isChange && !isRefused });
}

function parse(text, reviver) {
  try {
    return JSON.parse(text, reviver);
  } catch {
    return null;
  }
}
