// Combines the server's status with the survey of all members. They are polled separately, so during a failover one is
// behind the other. The page shows the newer one, and never both.
import { isDown, leaderOf } from '../shared/survey.js';

function signature(leader, term, unreachable) {
  return leader ? `${leader} in ${term}, without ${unreachable.map(member => member.id).sort()}` : 'no leader';
}

/** Summarizes who leads and who is unreachable, according to a status. */
export const signatureOf = status =>
  signature(status.leader, status.term, (status.members ?? []).filter(member => member.role === 'unreachable'));

function agree(status, surveyed) {
  return signatureOf(status) === signature(leaderOf(surveyed), surveyed.term, surveyed.members.filter(isDown));
}

function applySurvey(group, surveyed) {
  const leader = leaderOf(surveyed);
  const stateOf = member => surveyed.members.find(one => one.id === member.id)?.state;
  if (leader && leader === group.leader) {
    const down = surveyed.members.filter(isDown).map(member => member.id);
    const members = group.members.map(member => down.includes(member.id) ? { ...member, role: stateOf(member) } : member);
    return { ...group, members };
  }

  // The members' progress came from a leader that is gone.
  const members = group.members.map(member => {
    const state = stateOf(member) ?? 'unknown';
    const role = state === 'leader' && !leader ? 'leaderless' : state;
    return { ...member, role, matchIndex: null, lastContactMs: null, snapshot: null };
  });
  return { ...group, ...leader && { term: surveyed.term, commitIndex: surveyed.commitIndex }, leader, members };
}

/** Returns the status as the page shows it. `isSurveyBehind` says that the survey began before the latest change. */
export function reconcile(status, survey, isStale) {
  const group = { ...status, leader: status.leader ?? null, members: status.members ?? [], isStale, isSurveyBehind: false };
  const surveyed = survey?.groups.find(one => one.name === status.group);
  if (!surveyed || isStale) return group;

  // A server that waits to be added knows nothing of the group itself, and cannot reach its leader.
  const isAwaited = status.server && group.members.length === 0 && leaderOf(surveyed)
    && !surveyed.members.some(member => member.id === status.server);
  if (isAwaited) return { ...applySurvey({ ...group, members: surveyed.members }, surveyed), awaitedMembers: surveyed.members };
  const isSurveyBehind = survey.signatureAtStart !== signatureOf(status) && !agree(status, surveyed);
  return isSurveyBehind ? { ...group, isSurveyBehind } : applySurvey(group, surveyed);
}
