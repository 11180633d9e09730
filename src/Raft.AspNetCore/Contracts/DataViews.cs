using Raft.Tables.Inspection;

namespace Raft.AspNetCore.Contracts;

/// <summary>The response of <c>GET /tables</c>.</summary>
internal sealed record TableList(IReadOnlyList<TableGroup> Groups, string? EntityGroup);

internal sealed record TableGroup(
    string Name, long Bytes, List<TableSummary> Tables, EffectSummary Timers, EffectSummary Outbox, long IdempotencyKeys,
    List<RequestSummary> Requests);

internal sealed record RowList(List<RowView> Rows, string? Cursor);

/// <summary>The result of retrying or dropping one page of timers or messages.</summary>
internal sealed record EffectChangeResult(
    string Outcome, string Group, int Matched, int Changed, List<string>? Ids, IEnumerable<string>? Missing, string? Cursor);

/// <summary>The response of <c>GET /dictionaries</c>.</summary>
internal sealed record DictionaryList(IEnumerable<DictionaryGroupView> Groups);

internal sealed record DictionaryGroupView(string Name, IEnumerable<DictionaryView> Dictionaries);

internal sealed record DictionaryView(string Name, string KeyType, string ValueType);
