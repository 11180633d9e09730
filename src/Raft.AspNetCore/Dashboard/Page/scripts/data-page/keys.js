// The view of a group of keys: all of them, or those of one dictionary.
import { bytes, duration } from '../shared/format.js';
import { call, digits, readPage } from './api.js';
import { date, detail, id, shorten, text } from './cells.js';

// A key is percent-encoded, because its bytes need not be text.
function keyCell({ key }) {
  try {
    return id(decodeURIComponent(key));
  } catch {
    return [id(key), detail('not UTF-8, so percent-encoded')];
  }
}

function valueCell({ value, base64 }) {
  if (base64 != null) return [text(base64), detail(`${bytes(atob(base64).length)}, not UTF-8, so in Base64`)];
  return value === '' ? detail('empty') : text(value);
}

// A renewed key has no fixed end, because an outage prolongs its life.
function timeToLiveCell({ ttlMs, expiresAt, readAt }) {
  if (ttlMs == null) return 'unlimited';
  return [duration(ttlMs), detail([expiresAt ? 'until ' : 'until about ', date(expiresAt ?? readAt + ttlMs)])];
}

const list = {
  parameters: ['dictionary'],
  filters: { prefix: 'Start of the key' },
  title: ({ parameters }) => parameters.dictionary ? `Keys of ${shorten(parameters.dictionary)}` : 'Keys',
  read: (route, signal) => readPage(
    route, 'kv', signal, body => ({ items: body.keys.map(entry => ({ ...entry, readAt: Date.now() })) }),
    { ...route.filters, dictionary: route.parameters.dictionary, values: true }),
  keyOf: entry => entry.key,
  columns: () => ({
    Key: keyCell,
    Value: valueCell,
    'Time to live': timeToLiveCell,
    Version: entry => digits(entry.version),
  }),
  note: (route, page) => page.items.some(entry => entry.ttlMs != null) && 'A time to live counts from when the list was read.',
};

export const keys = {
  views: { keys: list },
  async readSummary(route, signal) {
    const { groups } = await call('GET', route.group, 'dictionaries', { signal });
    return groups.find(group => group.name === route.group)?.dictionaries ?? [];
  },
  menu: (route, dictionaries) => [undefined, ...(dictionaries ?? []).map(({ name }) => name)].map(dictionary => ({
    text: dictionary ?? 'All keys',
    parameters: { view: 'keys', dictionary },
    isCurrent: dictionary === route.parameters.dictionary,
  })),
};
