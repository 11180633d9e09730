using System.Text.Json.Serialization;

namespace Raft.AspNetCore.Contracts;

/// <summary>The result of acquiring or renewing a lock.</summary>
internal sealed record LockGrant(string Owner, [property: JsonRequired] long Token, long TimeToLiveMs);

/// <summary>The response of <c>GET /locks/{name}</c>.</summary>
internal sealed record LockView(IEnumerable<HolderView> Holders, IEnumerable<string> Waiting);

internal sealed record HolderView(string Owner, long Token, string? Value);

/// <summary>The response of <c>GET /locks</c>.</summary>
internal sealed record LockList(IEnumerable<ListedLock> Locks, string? Cursor);

internal sealed record ListedLock(
    string Name, int Permits, int HolderCount, int WaiterCount, IEnumerable<HolderView> Holders, IEnumerable<string> Waiting);

internal sealed record CounterView(long Value);
