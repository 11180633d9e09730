// The verdict on the cluster, for which the server surveys all members.
import { request } from './request.js';

// The survey waits some seconds for each unreachable member.
export const surveyPolling = { intervalMs: 2000, maxAgeMs: 10_000 };

export const readSurvey = (signal, group) => request('GET', 'cluster', { parameters: { group }, signal });

/** Whether a surveyed member has no running node. Its process may still respond, as when its journal has failed. */
export const isDown = member => member.state === 'unreachable' || member.state === 'unavailable';

/** Returns a surveyed group's leader, or null. One that has lost its majority still responds for a moment. */
export function leaderOf(surveyed) {
  const voters = surveyed.members.filter(member => member.votes);
  const lost = voters.filter(isDown);
  return 2 * lost.length < voters.length ? surveyed.leader ?? null : null;
}
