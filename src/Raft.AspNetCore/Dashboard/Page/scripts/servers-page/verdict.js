// The verdict on the cluster, and the state of each server in each group.
import { h } from '../shared/dom.js';
import { table } from '../shared/layout.js';
import { resourceNotice } from '../shared/resource.js';
import { serversUrl } from '../shared/urls.js';

function groupsTable(groups) {
  const servers = [...new Set(groups.flatMap(group => group.members.map(member => member.id)))].sort();
  const stateOf = (group, id) => group.members.find(member => member.id === id)?.state;
  const toleranceOf = group => group.tolerance >= 0 ? group.tolerance : group.isAwaitingRestore ? 'waits' : 'no quorum';
  return table({
    id: 'cluster',
    items: groups,
    keyOf: group => group.name,
    columns: [
      { title: 'Group', cell: group => h('a', { href: serversUrl(group.name) }, group.name) },
      { title: 'May fail', cell: toleranceOf, classOf: group => group.problem && 'bad' },
      ...servers.map(id => ({
        title: id,
        cell: group => stateOf(group, id),
        classOf: group => group.problem && !['leader', 'follower'].includes(stateOf(group, id)) && 'bad',
      })),
    ],
  });
}

// An old verdict is never shown, not even dimmed.
function judge(group, survey) {
  if (group.isStale || survey.isStale) return { verdict: 'unknown: the last verdict is out of date.', state: 'warning' };
  if (group.isSurveyBehind) return { verdict: 'checking: the leader or a member has just changed.', state: 'warning' };
  return survey.value ?? {};
}

export function verdictSection(group, survey, summary) {
  const { verdict, state, advice = [] } = judge(group, survey);
  const problem = group.integrity?.problem;
  return h('section', { id: 'overview', class: 'card wide', 'aria-label': 'Verdict' },
    h('p', { id: 'verdict', role: 'status', class: state }, verdict),
    !group.isStale && resourceNotice(survey, 'the verdict'),
    h('p', { id: 'summary', class: group.leader || group.wasRemoved ? 'faint' : 'bad' }, summary),
    h('div', { role: 'alert' }, problem && h('p', { class: 'notice failed' }, problem)),
    survey.value && h('div', { class: (survey.isStale || group.isSurveyBehind) && 'stale' }, groupsTable(survey.value.groups)),
    advice.length > 0 && h('p', { id: 'advice', class: 'faint' }, `Advice: ${advice.join('. ')}.`));
}
