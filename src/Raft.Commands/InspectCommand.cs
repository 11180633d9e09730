using System.CommandLine;
using System.Globalization;
using Akka.Configuration;
using Raft.Actors.Protocol;
using Raft.Actors.Protocol.Primitives;
using Raft.Commands.Offline;
using Raft.Tables.Inspection;

namespace Raft.Commands;

/// <summary>The <c>inspect</c> command: prints a stopped server's journal without modifying it.</summary>
internal static class InspectCommand
{
    public static CliCommand Create(IReadOnlyDictionary<string, string> environment, Option<bool> asJson)
    {
        var from = CommandHelpers.Number("--from", "The first index to list", min: 1);
        var to = CommandHelpers.Number("--to", "The last index to list", min: 1);
        var last = CommandHelpers.Number("--last", "List only this many entries, from the end", min: 1);
        return StoppedServerCommand.Create(
            new("inspect", "Print the term, vote, configuration and log of a stopped server") { from, to, last, asJson },
            environment,
            (parsed, config) => RunAsync(
                config,
                new Selection(parsed.GetValue(from), parsed.GetValue(to), parsed.GetValue(last)),
                parsed.GetValue(asJson),
                parsed.Output(),
                parsed.Error()));
    }

    private static async Task<int> RunAsync(Config config, Selection selection, bool asJson, TextWriter output, TextWriter error)
    {
        using var server = StoppedServerCommand.OpenReadOnly(config);
        if (server.Note is { } note)
        {
            await error.WriteLineAsync(OneLine.Of(note));
        }

        var report = server.Read();
        var entries = SelectEntries(report, selection);
        if (entries.Count > 0)
        {
            // The journal is read again, so that only the selected commands need memory.
            var commands = new CommandText(entries[0].Index, entries[^1].Index);
            if (entries.Exists(static entry => entry.Kind == EntryKind.Transaction) && !report.Snapshots.IsEmpty)
            {
                ReadCatalog(server, report, commands, error);
            }

            entries = SelectEntries(server.Read(commands.Describe), selection);
        }

        if (asJson)
        {
            await output.WriteLineAsync(InspectionFormatter.Json(server, report, entries));
        }
        else
        {
            InspectionFormatter.Write(output, server, report, entries);
        }

        if (!report.Problems.IsEmpty)
        {
            await error.WriteLineAsync(string.Create(
                CultureInfo.InvariantCulture,
                $"the journal is damaged ({report.Problems.Length} problems): a server that starts from it will not "
                + $"participate in its group"));
            return ExitCode.Failure;
        }

        if (!report.Refusals.IsEmpty)
        {
            await error.WriteLineAsync($"a server would not start from this journal: {OneLine.Of(report.Refusals[0])}");
            return ExitCode.Failure;
        }

        if (server.FindSnapshotDamage(report) is { } damage)
        {
            await error.WriteLineAsync(OneLine.Of(damage));
            return ExitCode.Failure;
        }

        return ExitCode.Success;
    }

    private static void ReadCatalog(StoppedServer server, JournalReport report, CommandText commands, TextWriter error)
    {
        try
        {
            commands.ReadCatalog(report.Snapshots[0], server.ReadChunk);
        }
        catch (Exception failure)
            when (failure is IOException or InvalidDataException or MalformedMessageException or NotSupportedException)
        {
            error.WriteLine($"keys whose type is only in the snapshot are shown in hex: {OneLine.Of(failure.Message)}");
        }
    }

    private static List<StoredEntry> SelectEntries(JournalReport report, Selection selection)
    {
        var first = selection.From ?? 0;
        var final = selection.To ?? long.MaxValue;
        var chosen = report.Entries.Where(entry => entry.Index >= first && entry.Index <= final).ToList();
        if (selection.Last is { } last && last < chosen.Count)
        {
            chosen.RemoveRange(0, (int)(chosen.Count - last));
        }

        return chosen;
    }

    private sealed record Selection(long? From, long? To, long? Last);
}
