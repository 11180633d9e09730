// Retries, drops, pauses and resumes timers and messages. A change first fixes the IDs of its targets, and the server gets only
// those, so it never touches an item that the dialog did not count.
import { Action, done, failure, incomplete } from '../shared/action.js';
import { confirm } from '../shared/confirm.js';
import { h } from '../shared/dom.js';
import { count } from '../shared/format.js';
import { call } from './api.js';
import { shorten } from './cells.js';
import { typedParameters } from './list.js';
import { navigate } from './route.js';

const batchSize = 500;
const namedIds = 5;
const timeoutMs = 60_000;
const wordings = {
  retry: { verb: 'Retry', pending: 'Retrying', past: 'Retried', unchanged: 'had no failure to retry' },
  drop: { verb: 'Drop', pending: 'Dropping', past: 'Dropped', unchanged: 'had changed meanwhile, and may still be there' },
};
const actions = new Map();
const selections = new WeakMap();

function getOrAdd(map, key, create) {
  if (!map.has(key)) map.set(key, create());
  return map.get(key);
}

/** The action of a view. Its result is still there when the user comes back. */
export const actionOf = route => getOrAdd(actions, `${route.group}/${route.view.path}`, () => new Action());

/** The IDs that the user has selected since the last navigation. */
export const selectionOf = route => getOrAdd(selections, route, () => new Set());

/** Returns the filters that the server applies, from a route or from typed parameters. */
export const serverFilters = ({ view, parameters }) => ({
  parked: parameters.parked === 'true' || null,
  ...Object.fromEntries(Object.keys(view.filters).map(name => [name, parameters[name] || null])),
});

const describeIds = ids => ids.slice(0, namedIds).map(id => shorten(id)).join(', ')
  + (ids.length > namedIds ? `, and ${(ids.length - namedIds).toLocaleString()} more` : '');

function describeFilters(view, filters) {
  const conditions = Object.entries(view.filters)
    .filter(([name]) => filters[name])
    .map(([name, label]) => `${label}: "${shorten(filters[name])}"`);
  if (filters.parked) conditions.unshift('Parked only');
  return conditions.length > 0 ? `${conditions.join('. ')}.` : `There is no filter, so this is every ${view.noun}.`;
}

async function findIds({ group, view }, change, filters, report) {
  const ids = [];
  let page = {};
  do {
    report(`Counting the ${view.noun}s that match: ${ids.length.toLocaleString()} so far…`);
    const parameters = { ...filters, all: true, 'dry-run': true, limit: 1000 };
    page = await call('POST', group, `${view.path}/${change}`, { parameters, cursor: page.cursor })
      .catch(error => Promise.reject(new Error(`Failed to count the ${view.noun}s, so nothing was changed. ${error.message}`)));
    ids.push(...page.ids);
  } while (page.cursor);
  return ids;
}

function ask({ group, view }, change, ids, scope) {
  const { verb } = wordings[change];
  const amount = count(ids.length, view.noun);
  return confirm(
    `${verb} ${amount} of ${group}? ${scope}${change === 'drop' ? ' This cannot be undone.' : ''}`,
    `${verb} ${amount}`,
    h('p', { class: 'faint' }, describeIds(ids)));
}

async function apply({ group, view }, change, ids, filters, report) {
  const { pending, past, unchanged } = wordings[change];
  const total = { matched: 0, changed: 0, missing: [] };
  const progress = () => `${past} ${total.changed.toLocaleString()} of ${count(ids.length, view.noun)}. `;
  for (let start = 0; start < ids.length; start += batchSize) {
    report(`${pending} ${count(ids.length, view.noun)}: ${start.toLocaleString()} so far…`);
    const options = { parameters: { ...filters, listed: true }, body: ids.slice(start, start + batchSize), timeoutMs };
    try {
      const { matched, changed, missing } = await call('POST', group, `${view.path}/${change}`, options);
      total.matched += matched;
      total.changed += changed;
      total.missing.push(...missing);
    } catch (error) {
      return failure(error, start > 0 ? progress() : '');
    }
  }

  const { matched, changed, missing } = total;
  if (changed === ids.length) return done(progress());
  return incomplete(progress()
    + (missing.length > 0 ? `Already gone, or no longer in this list: ${describeIds(missing)}. ` : '')
    + (matched > changed ? `${count(matched - changed, view.noun)} ${unchanged}.` : ''));
}

/** Changes the checked rows of the page. */
export const changeSelected = (change, route, page, reload) => actionOf(route).run(async report => {
  const ids = page.items.map(item => item.id).filter(id => selectionOf(route).has(id));
  if (ids.length === 0) throw new Error('Select at least one row.');
  if (change === 'drop' && !await ask(route, change, ids, 'These are the selected rows.')) return null;
  const result = await apply(route, change, ids, serverFilters(route), report);
  if (result.state !== 'failed') selectionOf(route).clear();
  reload();
  return result;
});

/** Changes all items that match the filters on the screen, even if the user has not pressed Find. */
export const changeMatching = (change, route, reload) => actionOf(route).run(async report => {
  const { view } = route;
  const typed = () => serverFilters({ view, parameters: typedParameters(route) });
  const filters = typed();
  report(`Counting the ${view.noun}s that match…`);
  const loading = navigate(typedParameters(route));
  const shownUrl = location.href;
  await loading;
  const ids = await findIds(route, change, filters, report);
  if (location.href !== shownUrl || JSON.stringify(typed()) !== JSON.stringify(filters)) {
    throw new Error('The filter changed during the count, so nothing was changed.');
  }
  if (ids.length === 0) throw new Error(`No ${view.noun} matches, so nothing was changed.`);

  report(`Found ${count(ids.length, view.noun)}.`);
  if (!await ask(route, change, ids, describeFilters(view, filters))) return null;
  const result = await apply(route, change, ids, filters, report);
  reload();
  return result;
});

export const setPaused = (route, page, reload) => actionOf(route).run(async report => {
  const { isPaused, isCopy } = page;
  const { group, view } = route;
  const verb = isPaused ? 'Resume' : 'Pause';
  const risk = isCopy ? ' This data is a copy. If its original still runs, both will send the same messages.' : '';
  if (!await confirm(`${verb} the ${view.path} of ${group}?${risk}`, verb)) return null;
  report(`${isPaused ? 'Resuming' : 'Pausing'} the ${view.path}…`);
  const { warning } = await call('POST', group, `${view.path}/${verb.toLowerCase()}`, { timeoutMs }).finally(reload);
  const result = `${verb}d the ${view.path} of ${group}.`;
  return warning ? incomplete(`${result} But ${warning}.`) : done(result);
});
