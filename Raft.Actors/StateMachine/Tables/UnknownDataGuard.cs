using Raft.Actors.Api.Json;

namespace Raft.Actors.StateMachine.Tables;

/// <summary>
/// Keeps a handler from dropping another release's properties by moving an object between rows. Within one row,
/// <see cref="RowCodec.Rewrite"/> sees to that. Such a move shows in the counts: the transaction leaves fewer objects that have
/// the property, and gives some row one more of their type that lacks it.
/// </summary>
internal sealed class UnknownDataGuard
{
    private readonly List<(RowType Type, RowValue? Before, RowValue? After, bool MayHaveUnknown)> _changes = [];

    public void Add(RowType type, RowValue? before, RowValue? after, bool mayHaveUnknown = true) =>
        _changes.Add((type, before, after, mayHaveUnknown));

    /// <exception cref="NotSupportedException">The transaction seems to have moved an object without such a property.</exception>
    public void RequireNoneDropped()
    {
        if (_changes.Count < 2)
        {
            return;
        }

        HashSet<JsonMember>? unknown = null;
        foreach (var (type, before, _, mayHaveUnknown) in _changes)
        {
            if (mayHaveUnknown && before is { } row && type.FindUnknown(row) is not null)
            {
                (unknown ??= []).UnionWith(type.CodecOf(row).ListUnknown(row.Json.Span));
            }
        }

        foreach (var member in unknown?.Where(IsDropped) ?? [])
        {
            throw new NotSupportedException(
                $"the command seems to move a {member.Owner.Name} to another row without '{member}', which this release lacks; "
                + "run the release that has it, or name it with [RemovedProperty]");
        }
    }

    private static (int With, int Without) Count(RowType type, RowValue? row, JsonMember member) =>
        row is { } stored ? type.CodecOf(stored).CountOwners(stored.Json.Span, member) : default;

    private bool IsDropped(JsonMember member)
    {
        var lost = 0;
        var hasAppeared = false;
        foreach (var change in _changes)
        {
            var before = Count(change.Type, change.Before, member);
            var after = Count(change.Type, change.After, member);
            lost += before.With - after.With;
            hasAppeared |= after.Without > before.Without;
        }

        return lost > 0 && hasAppeared;
    }
}
