using System.Collections;
using Raft.Actors.Serialization.Json;

namespace Raft.Tables.Json;

/// <summary>
/// Refuses a new object that seems to be a copy of a loaded one with unknown properties, which it would lose. Nothing records
/// that <c>with</c> has created an object, so the evidence is what the two have in common. That cannot prove a copy, so the
/// properties are never handed on. An instance serves one transaction.
/// </summary>
internal sealed class RowCopies
{
    private readonly List<(object Instance, JsonMember Unknown)> _incomplete = [];

    /// <summary>Remembers a loaded object, and one of its properties that holds data although this release lacks it.</summary>
    public void Add(object instance, JsonMember unknown) => _incomplete.Add((instance, unknown));

    /// <summary>Verifies an object that succeeds no stored one.</summary>
    /// <param name="created">The object.</param>
    /// <param name="isRow">Whether it is a whole row. The small objects inside rows often have equal numbers by chance.</param>
    /// <exception cref="RoundTripException">It seems to be a copy.</exception>
    public void RequireOriginal(object created, bool isRow)
    {
        foreach (var (loaded, unknown) in _incomplete)
        {
            if (loaded.GetType() == created.GetType() && IsCopy(created, loaded, isRow))
            {
                throw new RoundTripException(
                    $"{unknown.DescribeUnknown()}. It cannot be carried over, because the command has stored what seems to be a "
                    + "copy of its object under another key; store the loaded object itself, and change it in a later command");
            }
        }
    }

    private static bool IsCopy(object created, object loaded, bool isRow)
    {
        var members = ValueModel.Of(created.GetType()).Fields.Where(static field => !field.IsIgnored)
            .Select(field => (New: field.Info.GetValue(created), Old: field.Info.GetValue(loaded)))
            .ToList();
        if (members.Exists(static member => ReferenceEquals(member.New, member.Old) && !IsDefault(member.Old)))
        {
            return true;
        }

        // A copy would have had the same instance of an equal string.
        var equal = members.FindAll(static member => Equals(member.New, member.Old));
        if (!isRow || equal.Exists(static member => member.Old is string { Length: > 0 }))
        {
            return false;
        }

        return equal.Exists(static member => !IsDefault(member.Old)) || (equal.Count > 0 && equal.Count >= members.Count - 1);
    }

    private static bool IsDefault(object? value) => value switch
    {
        null => true,
        ValueType => value.Equals(JsonDefaults.ZeroOf(value.GetType())),
        IEnumerable items => !items.Cast<object>().Any(),
        _ => false,
    };
}
