using System.Globalization;
using System.Text.Encodings.Web;
using System.Text.Json;
using Raft.Actors.Protocol;
using Raft.Commands.Offline;
using Raft.Messages;

namespace Raft.Commands;

/// <summary>Formats a journal report as text or JSON.</summary>
internal static class InspectionFormatter
{
    private static readonly JsonSerializerOptions Options = new(JsonSerializerDefaults.Web)
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        WriteIndented = true,
    };

    public static void Write(TextWriter output, StoppedServer server, JournalReport report, IReadOnlyList<StoredEntry> entries)
    {
        Line(output, $"journal         {server.Location}");
        Line(output, $"server          {server.Server} of group {server.Group}");
        Line(output, $"identity        journal {report.Journal}, group {report.Group}");
        var range = FormattableString.Invariant($"{report.FirstSequenceNr} to {report.LastSequenceNr}");
        Line(output, $"events          {report.Events} ({range}), {report.Bytes} bytes");
        Line(output, $"term            {report.Term}, voted for {report.VotedFor}");
        if (report.Entries.IsEmpty)
        {
            Line(output, $"log             no entries");
        }
        else
        {
            Line(output, $"log             {report.Entries[0].Index} to {report.LastIndex}, last term {report.LastTerm}");
        }

        foreach (var configuration in report.Configurations)
        {
            Line(output, $"configuration   entry {configuration.Index}: {configuration.Configuration}");
        }

        if (report.BrokenSafety is { } violation)
        {
            Line(
                output,
                $"SAFETY VIOLATED {violation.Reason}; the known commit index was {violation.CommitIndex} (see readmit)");
        }

        foreach (var problem in report.Problems)
        {
            var location = problem.SequenceNr == 0 ? string.Empty : $"event {problem.SequenceNr}: ";
            Line(output, $"PROBLEM         {location}{OneLine.Of(problem.Description)}");
        }

        foreach (var refusal in report.Refusals)
        {
            Line(output, $"REFUSED         {OneLine.Of(refusal)}");
        }

        if (entries.Count == 0)
        {
            return;
        }

        output.WriteLine();
        const string Appended = "appended (leader's clock)";
        Line(output, $"{"index",10} {"term",10} {"kind",-13} {"bytes",8} {"event",8}  {Appended,-33}command");
        foreach (var entry in entries)
        {
            var bytes = entry.DataBytes + entry.ExtensionBytes;
            var time = Time(entry) ?? "-";
            var command = TerminalText.Escape(OneLine.Of(entry.Command ?? "-"));
            Line(
                output,
                $"{entry.Index,10} {entry.Term,10} {Kind(entry.Kind),-13} {bytes,8} {entry.SequenceNr,8}  {time,-33}{command}");
        }
    }

    public static string Json(StoppedServer server, JournalReport report, IReadOnlyList<StoredEntry> entries) =>
        JsonSerializer.Serialize(ToJsonModel(server, report, entries), Options);

    private static object ToJsonModel(StoppedServer server, JournalReport report, IReadOnlyList<StoredEntry> entries) =>
        new
        {
            Journal = server.Location,
            server.Group,
            Server = server.Server.Value,
            Identity = report.Group.IsNone ? null : report.Group.ToString(),
            JournalIdentity = report.Journal.IsNone ? null : report.Journal.ToString(),
            report.Events,
            FirstEvent = report.FirstSequenceNr,
            LastEvent = report.LastSequenceNr,
            report.Bytes,
            report.Term,
            VotedFor = report.VotedFor.IsNone ? null : report.VotedFor.Value,
            FirstIndex = report.Entries.IsEmpty ? 0 : report.Entries[0].Index,
            report.LastIndex,
            report.LastTerm,
            Configurations = report.Configurations.Select(static configuration => new
            {
                configuration.Index,
                Servers = configuration.Configuration.Servers.Select(static member => new
                {
                    Id = member.Id.Value,
                    member.Address,
                    Suffrage = member.Suffrage == Suffrage.Voter ? "voter" : "nonvoter",
                }),
            }),
            BrokenSafety = report.BrokenSafety is { } violation ? new { violation.CommitIndex, violation.Reason } : null,
            Problems = report.Problems.Select(static problem => new { Event = problem.SequenceNr, problem.Description }),
            report.Refusals,
            Entries = entries.Select(static entry => new
            {
                entry.Index,
                entry.Term,
                Kind = Kind(entry.Kind),
                entry.DataBytes,
                entry.ExtensionBytes,
                Event = entry.SequenceNr,
                Appended = Time(entry),
                entry.Command,
            }),
        };

#pragma warning disable CA1308 // The output uses lowercase names.
    private static string Kind(EntryKind kind) => kind.ToString().ToLowerInvariant();
#pragma warning restore CA1308

    // A corrupt timestamp must not abort the listing.
    private static string? Time(StoredEntry entry) =>
        entry.Timestamp > 0 && entry.Timestamp <= DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()
            ? DateTimeOffset.FromUnixTimeMilliseconds(entry.Timestamp)
                .ToString("yyyy-MM-dd HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture)
            : null;

    private static void Line(TextWriter output, FormattableString line) =>
        output.WriteLine(line.ToString(CultureInfo.InvariantCulture));
}
