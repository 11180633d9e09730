// Reads a group's data.
import { request } from '../shared/request.js';
import { groupPath } from '../shared/urls.js';

// A JavaScript number would round a 64-bit ID or a decimal.
const keepDigits = (key, value, context) =>
  typeof value === 'number' && context && `${value}` !== context.source ? JSON.rawJSON(context.source) : value;

/** The exact text of a number in a response. */
export const digits = number => `${number.rawJSON ?? number}`;

/** Sends a request to a group. */
export function call(method, group, path, { cursor, parameters, ...options } = {}) {
  // A cursor contains a key. By default, a header may be longer than a URL, but only Raft.Host's URLs fit the longest keys.
  const usesHeader = cursor?.length > 2000 && cursor.length <= 30_000;
  return request(method, groupPath(group, path), {
    parameters: { ...parameters, cursor: usesHeader ? null : cursor },
    headers: usesHeader ? { 'Raft-Cursor': cursor } : {},
    reviver: keepDigits,
    ...options,
  });
}

/** Reads the route's page of a list. `unwrap` finds the `items` and the next `cursor` in a response. */
export async function readPage(route, path, signal, unwrap, parameters = route.filters) {
  let page = { cursor: route.cursors.at(-1) };
  // A request does a limited amount of work, so its page may be empty although the list continues.
  do {
    const options = { parameters: { ...parameters, limit: 25 }, cursor: page.cursor, signal };
    const body = await call('GET', route.group, path, options);
    page = { cursor: body.cursor, ...unwrap(body) };
  } while (page.cursor && page.items.length === 0);
  return page;
}
