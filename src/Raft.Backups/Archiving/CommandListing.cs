using System.Text;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Tables.Inspection;

namespace Raft.Backups.Archiving;

/// <summary>
/// Describes the commands of a time span. It replays them, because the log alone does not say which took effect: it also holds
/// retries that a session ignored, and transactions that were overtaken.
/// </summary>
/// <param name="reader">The group's archive.</param>
/// <param name="match">A text that a command's description must contain, in any case; null for all commands.</param>
/// <param name="limit">The maximum number of commands.</param>
/// <param name="includesBookkeeping">Whether to list the commands that the library sends by itself too.</param>
internal sealed class CommandListing(ArchivedGroupReader reader, string? match, int limit, bool includesBookkeeping)
{
    private const int MaxTextLength = 2000;

    private readonly CommandText _text = new(0, long.MaxValue);
    private readonly List<ArchivedCommand> _commands = [];

    public async Task<IReadOnlyList<ArchivedCommand>> RunAsync(
        ArchiveTarget around, TimeSpan within, CancellationToken cancellationToken)
    {
        var time = around.Time!.Value;
        TimeSearch[] searches = [new(time - within - TimeSpan.FromMilliseconds(1)), new(time + within)];
        var timeline = await reader.ListTimelineAsync(around with { Time = time + within }, searches, cancellationToken)
            .ConfigureAwait(false);
        var first = await searches[0].FindFirstBeyondAsync(timeline.Folder, cancellationToken).ConfigureAwait(false);
        var last = await searches[1].FindLastReachedAsync(timeline.Folder, cancellationToken).ConfigureAwait(false);
        var periods = timeline.Periods
            .RemoveAll(period => !(period.Last.Index >= first?.Index && period.First.Index <= last?.Index));

        // The commands that the operator is looking for may be in an earlier timeline.
        if (periods.IsEmpty || (time < timeline.Periods[0].First.Time && around.Timeline is null && timeline.Others.Count > 0))
        {
            throw timeline.NotCovered(time);
        }

        foreach (var period in periods.TakeWhile(_ => _commands.Count < limit))
        {
            var point = new RestorePoint(timeline, period, Math.Min(period.Last.Index, last!.Index));
            await ListAsync(point, first!.Index, IsInSpan, cancellationToken).ConfigureAwait(false);
        }

        return _commands;

        // An entry without a real time lies between others of the span.
        bool IsInSpan(LogEntry entry) => entry.Index >= first!.Index
            && (entry.RealTime is null || (Moment.Of(entry).Time - time).Duration() <= within);
    }

    private async Task ListAsync(
        RestorePoint point, long first, Func<LogEntry, bool> isListed, CancellationToken cancellationToken)
    {
        var loaded = await reader.LoadAsync(point, first - 1, _text.ObserveBlock, static _ => { }, cancellationToken)
            .ConfigureAwait(false);
        await using var disposal = loaded.ConfigureAwait(false);
        var replay = loaded.Replay;
        var machine = await replay.RunAsync(static replica => replica.State.Machine).ConfigureAwait(false);

        // An operator who looks for a mistake needs the list even if this build computes another state.
        var plan = loaded.Plan with { Expected = null };
        await foreach (var segment in loaded.ReadLogAsync(cancellationToken).ConfigureAwait(false))
        {
            var listed = segment.Entries.Where(isListed)
                .ToDictionary(static entry => entry.Index, _ => new Outcome(reader.Group.Client.Actor));
            ImmutableArray<PendingReply> replies = [.. listed.Select(static pair => new PendingReply(pair.Key, pair.Value))];
            await replay.ApplyAsync(segment.Entries, plan, replies).ConfigureAwait(false);
            foreach (var entry in segment.Entries)
            {
                // An earlier transaction may declare a table's key type.
                var text = _text.Describe(entry);
                if (listed.TryGetValue(entry.Index, out var outcome) && (includesBookkeeping || !IsBookkeeping(entry, machine))
                    && Describe(entry, text, machine) is { } command)
                {
                    Add(entry, Qualify(command, entry, outcome.Response));
                }
            }

            if (_commands.Count == limit)
            {
                break;
            }
        }
    }

    private static bool IsBookkeeping(LogEntry entry, IStateMachine machine) => entry.Kind switch
    {
        EntryKind.Transaction => TransactionText.IsBookkeeping(entry.Data),
        EntryKind.Command => machine is ICommandDescriber describer && describer.IsBookkeeping(entry.Data.Bytes),
        _ => false,
    };

    private static string? Describe(LogEntry entry, string? text, IStateMachine machine) => entry.Kind switch
    {
        EntryKind.Transaction => text,
        EntryKind.Command => text ?? (machine as ICommandDescriber)?.Describe(entry.Data.Bytes) ?? Preview(entry.Data),
        EntryKind.CompleteRestore => "(a backup was restored)",
        _ => null,
    };

    private static string Preview(EncodedPayload data)
    {
        var start = data.Bytes.Span[..Math.Min(data.Length, MaxTextLength)];
        return System.Text.Unicode.Utf8.IsValid(start) && !start.ContainsAnyInRange((byte)0, (byte)31)
            ? Encoding.UTF8.GetString(start)
            : $"{data.Length} bytes: 0x{Convert.ToHexStringLower(start[..Math.Min(start.Length, 64)])}";
    }

    private static string Qualify(string command, LogEntry entry, object? response) => response switch
    {
        Applied applied when applied.Index != entry.Index => $"(not applied: a retry of entry {applied.Index}) {command}",
        CommandFailed or RaftFailure { Outcome: RaftOutcome.Done } => command,
        RaftFailure failure => $"(not applied: {failure.Message}) {command}",
        _ => command,
    };

    private void Add(LogEntry entry, string text)
    {
        if (_commands.Count < limit && text.Contains(match ?? string.Empty, StringComparison.OrdinalIgnoreCase))
        {
            var shown = text.Length > MaxTextLength ? $"{text[..MaxTextLength]}… ({text.Length} characters)" : text;
            _commands.Add(new ArchivedCommand(entry.Index, Moment.Of(entry).Time, shown));
        }
    }

    /// <summary>Stands in for an entry's client, and keeps the response without its result, which may be large.</summary>
    private sealed class Outcome(IActorRef owner) : MinimalActorRef
    {
        public object? Response { get; private set; }

        public override ActorPath Path => owner.Path;

        public override IActorRefProvider Provider => ((IInternalActorRef)owner).Provider;

        protected override void TellInternal(object message, IActorRef sender) =>
            Response = message is Applied applied ? new Applied(applied.Index, applied.Term, null) : message;
    }
}
