// The Servers page: the verdict, the members, and this server's recent history.
import { h } from '../shared/dom.js';
import { header } from '../shared/layout.js';
import { mount } from '../shared/page.js';
import { request } from '../shared/request.js';
import { Resource, resourceNotice } from '../shared/resource.js';
import { signInForm } from '../shared/sign-in.js';
import { readSurvey, surveyPolling } from '../shared/survey.js';
import { groupPath } from '../shared/urls.js';
import { historySection } from './history.js';
import { memberLinks, membersSection } from './members.js';
import { reconcile, signatureOf } from './reconcile.js';
import { serverSection } from './server.js';
import { verdictSection } from './verdict.js';

const requestedGroup = new URLSearchParams(location.search).get('group') || null;

const status = new Resource(
  signal => request('GET', groupPath(requestedGroup, 'dashboard'), { timeoutMs: 4000, signal }),
  { intervalMs: 1000, maxAgeMs: 3000 });

const survey = new Resource(async signal => {
  const signatureAtStart = status.value && signatureOf(status.value);
  return { ...await readSurvey(signal), signatureAtStart };
}, surveyPolling);

function reload() {
  survey.refresh();
  return status.refresh();
}

function summarize(group) {
  const { leader, server, term } = group;
  const source = `Served by ${server ?? 'a server'}.`;
  if (group.wasRemoved) {
    return [`${server} was removed from the group and no longer receives updates. Open the dashboard of a member: `,
      memberLinks(group.members, group), `. You can add ${server} back from there.`];
  }
  if (group.awaitedMembers) {
    return [`${server} is not a member yet. Add it on the dashboard of a member: `,
      memberLinks(group.awaitedMembers, group), '.'];
  }
  if (group.isStale) return `The current leader is unknown. ${source}`;
  return leader
    ? `${leader} is the leader in term ${term}. The commit index is ${group.commitIndex}. ${source}`
    : `No leader is known in term ${term ?? '?'}. ${source}`;
}

function titleOf(group) {
  if (group.isStale) return 'out of date';
  if (group.wasRemoved) return `${group.server} was removed`;
  if (group.awaitedMembers) return `${group.server} is not a member`;
  return group.leader ? `leader ${group.leader}` : 'no leader';
}

function describePage() {
  const group = status.value && reconcile(status.value, survey.fresh, status.isStale);
  const name = group?.group ?? requestedGroup;
  const groups = group?.groups ?? survey.value?.groups.map(one => one.name) ?? [];
  return {
    title: group ? `${name ?? 'Raft'}: ${titleOf(group)}` : 'Raft',
    body: [
      header({ page: 'Servers', group: name, groups }),
      h('div', { id: 'trouble', role: 'alert' }, resourceNotice(status, 'the status')),
      signInForm({ resources: [status], isReadOnly: group?.mayOperate === false, reload }),
      group && h('main', { id: 'main', class: group.isStale ? 'servers stale' : 'servers' },
        verdictSection(group, survey, summarize(group)),
        membersSection(group),
        historySection(group),
        serverSection(group)),
    ],
  };
}

// A browser slows the timers of a hidden tab.
document.addEventListener('visibilitychange', () => document.hidden || reload());
mount(describePage);
reload();
