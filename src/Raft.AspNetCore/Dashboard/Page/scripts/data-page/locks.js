// The view of a lock group: the locks, semaphores and elections that are held, with their holders and waiters.
import { h } from '../shared/dom.js';
import { digits, readPage } from './api.js';
import { detail, id, text } from './cells.js';

// The server lists only the first claims of each lock.
const claims = (tag, items, total) => [
  h(tag, { class: 'claims' }, items.map(item => h('li', null, item))),
  total > items.length && detail(`and ${(total - items.length).toLocaleString()} more`),
];

const holder = ({ owner, token, value }) =>
  [id(owner), detail(`fencing token ${digits(token)}`), value != null && detail(['value ', text(value)])];

const held = {
  filters: { prefix: 'Start of the name' },
  title: () => 'Locks',
  read: (route, signal) => readPage(route, 'locks', signal, body => ({ items: body.locks })),
  keyOf: lock => lock.name,
  columns: () => ({
    Name: lock => [id(lock.name), lock.permits > 1 && detail(`${lock.holderCount} of ${lock.permits} permits taken`)],
    Holders: lock => claims('ul', lock.holders.map(holder), lock.holderCount),
    Waiters: lock => lock.waiterCount > 0 ? claims('ol', lock.waiting.map(id), lock.waiterCount) : 'none',
  }),
  note: () => 'A lock, semaphore or election is listed only while it is held.',
};

export const locks = {
  views: { locks: held },
  menu: () => [{ text: 'Locks', parameters: { view: 'locks' }, isCurrent: true }],
};
