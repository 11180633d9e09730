// Shows one page of a view, with its filters and its links to other pages. A view has these members:
// - title(route), and read(route, signal), which returns a page with `items` and the next page's `cursor`
// - columns(route) and keyOf(item), for the table
// - optionally `filters`, the labels of the parameters that the user types
// - optionally `parameters`, the other names that it takes from the URL, of which some may be `required`
// - optionally related(route), toolbar(route, page, reload) and note(route, page), for what surrounds the table
import { h } from '../shared/dom.js';
import { clock, count, duration } from '../shared/format.js';
import { table } from '../shared/layout.js';
import { link, navigate } from './route.js';

/** Returns the route's parameters with the filters as they are typed now, whether or not they have been submitted. */
export function typedParameters(route) {
  const form = document.getElementById('filters');
  return { ...route.parameters, ...form && Object.fromEntries(new FormData(form)) };
}

/** Discards what was typed but not submitted, which would pass for the filters of the list below it. */
export function resetFilters(route) {
  for (const input of document.querySelectorAll('#filters input')) input.value = route.filters[input.name] ?? '';
}

function filterForm(route) {
  const onsubmit = event => {
    event.preventDefault();
    navigate(typedParameters(route));
  };
  const field = ([name, label]) => h('label', null, label, h('input', { name, value: route.filters[name] ?? '' }));
  // The key discards what was typed for another list.
  const key = JSON.stringify([route.group, route.parameters.view, route.view.parameters?.map(name => route.parameters[name])]);
  return h('form', { id: 'filters', key, class: 'toolbar', role: 'search', onsubmit },
    Object.entries(route.view.filters).map(field), h('button', null, 'Find'));
}

function items(route, page) {
  if (page.items.length === 0) return h('p', { id: 'items' }, 'Nothing was found.');
  // Some columns are often empty, such as the key of the root state.
  const columns = Object.entries(route.view.columns(route))
    .filter(([, cell]) => page.items.some(item => cell(item) != null))
    .map(([title, cell]) => ({ title, cell }));
  return table({ id: 'items', items: page.items, keyOf: route.view.keyOf, columns });
}

function pageLinks({ parameters, cursors }, page) {
  return h('nav', { id: 'pages', 'aria-label': 'Pages' },
    cursors.length > 1 && link('First page', parameters),
    cursors.length > 0 && cursors.at(-2) !== null && link('Previous page', parameters, { cursors: cursors.slice(0, -1) }),
    page?.cursor && link('Next page', parameters, { cursors: [...cursors, page.cursor] }));
}

// A list is never refreshed unasked, because rows would move while the user selects them. So it states its age.
function ageLine(route, list, reload) {
  const { value: page, receivedAt } = list;
  const ageMs = Date.now() - receivedAt;
  const isPartial = page?.cursor || route.cursors.length > 0;
  return h('p', { id: 'age', class: ageMs >= 60_000 ? 'warning' : 'faint' },
    page && `${count(page.items.length, 'row')}${isPartial ? ' on this page' : ''}, read at ${clock(receivedAt)}`,
    page && (ageMs >= 10_000 ? `, ${duration(ageMs)} ago.` : '.'),
    (page || list.error) && h('button', { class: 'link', onclick: reload }, list.isPending ? 'Refreshing…' : 'Refresh'));
}

/** `notice` says whether the list is loading or has failed, and `isStale` dims it. */
export function listSection(route, list, { notice, isStale, reload }) {
  const { view } = route;
  const page = list.value;
  return h('section', { class: 'card' },
    h('h2', { id: 'title', tabindex: -1 }, view.title(route)),
    view.related && h('nav', { id: 'related', 'aria-label': 'Related' }, view.related(route)),
    view.filters && filterForm(route),
    view.toolbar?.(route, isStale ? null : page, reload),
    h('div', { id: 'list-status', role: 'status' }, notice),
    ageLine(route, list, reload),
    page && h('div', { class: isStale && 'stale' },
      items(route, page),
      view.note && h('p', { id: 'note', class: 'faint' }, view.note(route, page))),
    pageLinks(route, page));
}
