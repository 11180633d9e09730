// The header and the table that both pages use.
import { h } from './dom.js';
import { signOutButton } from './sign-in.js';
import { dataUrl, serversUrl } from './urls.js';

const navLink = (text, href, isCurrent) => h('a', { key: text, href, 'aria-current': isCurrent && 'page' }, text);

/** Links to the same group's other page, and to the same page of the other groups. */
export function header({ page, group, groups }) {
  const urls = { Servers: serversUrl, Data: name => dataUrl({ group: name }) };
  return h('header', null,
    h('h1', { id: 'group' }, group ?? 'Raft'),
    h('nav', { id: 'sections', 'aria-label': 'Dashboard' },
      Object.entries(urls).map(([name, urlOf]) => navLink(name, urlOf(group), name === page))),
    groups.some(name => name !== group) && h('nav', { id: 'groups', 'aria-label': 'Groups' },
      h('span', null, 'Group:'), groups.map(name => navLink(name, urls[page](name), name === group))),
    signOutButton());
}

/**
 * A table with a row for each item. A column has a `title`, a `cell` function, and optionally a `classOf` function.
 * On a phone, each row becomes a list in which `data-name` labels the cells.
 */
export function table({ id, columns, items, keyOf }) {
  const row = item => h('tr', { key: keyOf(item) },
    columns.map(({ title, cell, classOf }) => h('td', { key: title, 'data-name': title, class: classOf?.(item) }, cell(item))));
  return h('div', { class: 'scroll' }, h('table', null,
    h('thead', null, h('tr', null, columns.map(({ title }) => h('th', { key: title, scope: 'col' }, title)))),
    h('tbody', { id }, items.map(row))));
}
