using System.Text.Json;
using Raft;

namespace DepotSample;

/// <summary>A command of the <see cref="Ledger"/>. Its padding only fills the journal.</summary>
public sealed record Booking(string Id, string Padding = "");

/// <summary>
/// A low-level state machine that keeps all that the library tells it about each command. Its replicas therefore differ if two
/// releases read an entry differently.
/// </summary>
public sealed class Ledger : IStateMachine
{
    private SortedDictionary<string, string> _lines = new(StringComparer.Ordinal);

    public object? Apply(in Command command)
    {
        var id = command.Value switch
        {
            Booking { Id: "poison" } => throw new InvalidOperationException("a poison command"),
            Booking booking => booking.Id,
            string or long => $"{command.Value}",
            _ => Convert.ToHexString(command.Bytes.Span),
        };

        // A command that is applied twice shows as a longer line.
        return _lines[id] = $"{_lines.GetValueOrDefault(id)}{command.Revision} {command.Timestamp} {command.LogTime};";
    }

    /// <summary>Returns the line with an ID, or all lines for the empty string.</summary>
    public object? Query(object query) =>
        query is "" ? JsonSerializer.Serialize(_lines) : _lines.GetValueOrDefault($"{query}", "");

    public IStateMachineSnapshot TakeSnapshot()
    {
        var bytes = JsonSerializer.SerializeToUtf8Bytes(_lines);
        return StreamSnapshot.Canonical(stream => stream.Write(bytes), "ledger/1");
    }

    public IStateMachineRestore BeginRestore() => StreamRestore.Of(
        stream => JsonSerializer.Deserialize<Dictionary<string, string>>(stream)!,
        lines => _lines = new SortedDictionary<string, string>(lines, StringComparer.Ordinal));
}
