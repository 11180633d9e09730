// The Data page. Each kind of group has its own views, of which the first is the default, and a menu of them. A kind may also
// read a summary of the group, for the menu.
import { h } from '../shared/dom.js';
import { header } from '../shared/layout.js';
import { mount } from '../shared/page.js';
import { request, RequestError } from '../shared/request.js';
import { Resource, resourceNotice } from '../shared/resource.js';
import { findDenial, signInForm } from '../shared/sign-in.js';
import { leaderOf, readSurvey, surveyPolling } from '../shared/survey.js';
import { entities } from './entities.js';
import { keys } from './keys.js';
import { listSection, resetFilters } from './list.js';
import { locks } from './locks.js';
import { link, onNavigation, readLocation } from './route.js';
import { tables } from './tables.js';

const kinds = { tables, entities, keys, locks };

// The location, once the catalog has resolved it. It is a new object after each navigation.
let route = null;

// The catalog needs no quorum, so the page can name the group and offer the others during an outage.
const catalog = new Resource(async signal => {
  const { groups } = await request('GET', 'groups', { signal });
  const shown = findGroup(groups);
  if (shown?.kind === 'starting') throw new RequestError(`${shown.name} is starting on this server.`, { status: 503 });
  show(groups);
  return groups;
});
const list = new Resource(signal => route.view.read(route, signal));
const summary = new Resource(signal => route.kind.readSummary(route, signal));
const survey = new Resource(signal => readSurvey(signal, route.group), surveyPolling);

// Returns the group that the URL names, or else the first that may have data to show.
function findGroup(groups) {
  const name = readLocation().parameters.group;
  return name
    ? groups.find(group => group.name === name) ?? { name }
    : groups.find(group => group.kind !== 'custom') ?? groups[0];
}

function resolve(groups) {
  const { parameters, cursors } = readLocation();
  const group = findGroup(groups);
  const kind = kinds[group?.kind];
  if (!kind) return { group: group?.name, isCustom: group?.kind === 'custom' };

  // A link may carry other parameters, such as those that a chat or a login adds.
  const pick = names => Object.fromEntries(names.filter(name => parameters[name]).map(name => [name, parameters[name]]));
  const isUsable = name => Object.hasOwn(kind.views, name) && (kind.views[name].required ?? []).every(one => parameters[one]);
  const name = isUsable(parameters.view) ? parameters.view : Object.keys(kind.views)[0];
  const view = kind.views[name];
  const filters = pick(Object.keys(view.filters ?? {}));
  const known = { group: group.name, view: name, ...pick(view.parameters ?? []), ...filters };
  return { group: group.name, kind, view, filters, cursors, parameters: known };
}

function reload() {
  if (!route?.view) return null;
  if (route.kind.readSummary) summary.refresh();
  return list.refresh();
}

async function show(groups) {
  const previous = route;
  route = resolve(groups);
  list.clear();
  if (route.group !== previous?.group) [summary, survey].forEach(resource => resource.clear());
  if (!route.view) return;
  resetFilters(route);
  if (!survey.value) survey.refresh();
  await reload();
}

function restart() {
  route = null;
  [list, summary, survey].forEach(resource => resource.clear());
  return catalog.refresh();
}

function explainMissingData() {
  if (route.isCustom) return `${route.group} has a state machine of its own, whose data only the application can read.`;
  return route.group ? `This server has no group named ${route.group}.` : 'This process has no server of any group.';
}

function menu() {
  const entry = ({ text, count, isBad, parameters, isCurrent }) => link(
    [h('span', null, text), count != null && h('span', { class: isBad && 'bad' }, count.toLocaleString())],
    { group: route.group, ...parameters },
    { key: JSON.stringify(parameters), 'aria-current': isCurrent && 'page' });
  const entries = route.kind.menu(route, survey.isStale ? null : summary.fresh);
  return h('nav', { id: 'views', 'aria-label': 'Views' }, entries.map(entry));
}

function content() {
  if (!route.view) return h('p', { class: 'card' }, explainMissingData());
  // A read that fails in an outage only reports its timeout. The verdict has the cause and the remedy.
  const { groups = [], state, verdict } = survey.fresh ?? {};
  const isLeaderless = groups.some(group => !leaderOf(group));
  const showsVerdict = isLeaderless || (list.error?.isTransient && state && state !== 'healthy');
  const reason = isLeaderless && list.error?.isTransient ? `${route.group} has no leader.` : undefined;
  const isStale = list.isStale || survey.isStale || isLeaderless;
  return h('main', { id: 'main', class: 'data' },
    showsVerdict && h('p', { id: 'verdict', role: 'alert', class: 'notice failed wide' }, verdict),
    menu(),
    listSection(route, list, { notice: resourceNotice(list, 'the data', reason), isStale, reload }));
}

function describePage() {
  const groups = catalog.value?.map(group => group.name) ?? [];
  const group = route?.group ?? readLocation().parameters.group;
  const resources = [catalog, list, survey];
  return {
    title: `${group ?? 'Raft'}: data`,
    body: [
      header({ page: 'Data', group, groups }),
      h('div', { id: 'trouble', role: 'alert' },
        resourceNotice(catalog, 'the groups') || (survey.isStale && resourceNotice(survey, 'the verdict'))),
      signInForm({ resources, reload: restart }),
      route && !findDenial(resources) && content(),
    ],
  };
}

onNavigation(() => catalog.value && show(catalog.value));
mount(describePage);
catalog.refresh();
