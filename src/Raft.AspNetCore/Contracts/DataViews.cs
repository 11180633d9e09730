using Raft.Hosting.Entities;
using Raft.Tables.Inspection;

namespace Raft.AspNetCore.Contracts;

/// <summary>The response of <c>GET /tables</c>.</summary>
internal sealed record TableList(IReadOnlyList<TableGroup> Groups, string? EntityGroup);

internal sealed record TableGroup(
    string Name, long Bytes, List<TableSummary> Tables, EffectSummary Timers, EffectSummary Outbox, long IdempotencyKeys,
    List<RequestSummary> Requests);

internal sealed record RowList(List<RowView> Rows, string? Cursor);

internal sealed record ChangeList(IEnumerable<ChangeView> Changes, LogReach? Reach, string? Cursor);

/// <summary>The fields of any page besides its items. Only a history has a reach.</summary>
internal sealed record PageEnd(LogReach? Reach, string? Cursor);

internal sealed record EntityList(IReadOnlyList<EntityInfo> Entities, string? Cursor);

internal sealed record EventList(IReadOnlyList<EventInfo> Events, string? Cursor);

internal sealed record EntitySnapshotList(IReadOnlyList<EntitySnapshotInfo> Snapshots, string? Cursor);

/// <summary>The response of <c>GET /outbox</c> and of <c>GET /timers</c>.</summary>
internal sealed record EffectList(IReadOnlyList<EffectGroup> Groups);

internal sealed record EffectGroup(
    string Name, int? Undelivered, int? Pending, int Parked, bool IsPaused, bool IsCopy, bool IsPausedBySetting,
    List<EffectView> Next, string? Cursor);

internal sealed record PauseResult(string Group, bool IsPaused, string? Warning) : DoneResult;

/// <summary>The result of retrying or dropping one page of timers or messages.</summary>
internal sealed record EffectChangeResult(
    string Group, int Matched, int Changed, List<string>? Ids, IEnumerable<string>? Missing, string? Cursor) : DoneResult;

/// <summary>The response of <c>GET /dictionaries</c>.</summary>
internal sealed record DictionaryList(IEnumerable<DictionaryGroupView> Groups);

internal sealed record DictionaryGroupView(string Name, IEnumerable<DictionaryView> Dictionaries);

internal sealed record DictionaryView(string Name, string KeyType, string ValueType);
