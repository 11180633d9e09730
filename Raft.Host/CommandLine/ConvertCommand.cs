using System.CommandLine;
using System.Globalization;
using Akka.Configuration;
using Raft.Settings;

namespace Raft.Host.CommandLine;

/// <summary>
/// The <c>convert</c> command: converts a stopped server's journal to another storage format without changing its content.
/// </summary>
internal static class ConvertCommand
{
    public static CliCommand Create(IReadOnlyDictionary<string, string> environment)
    {
        var kind = new Option<string>("--to") { Description = "segments (append-only files) or sql (SQLite)", Required = true };
        kind.AcceptOnlyFromAmong("segments", "sql");
        return StoppedServerCommand.Create(
            new("convert", "Convert a stopped server's journal to another storage format") { kind },
            environment,
            (parsed, config) => RunAsync(config, parsed.GetRequiredValue(kind), parsed.Output()));
    }

    private static async Task<int> RunAsync(Config config, string name, TextWriter output)
    {
        using var server = StoppedServerCommand.OpenAnyKind(config);
        var kind = name == "sql" ? JournalKind.Sql : JournalKind.Segments;
        var report = server.Read();
        var isConverted = server.ConvertTo(kind, report);
        await output.WriteLineAsync(string.Create(
            CultureInfo.InvariantCulture,
            $"{server.Server} of group {server.Group} {(isConverted ? "now has" : "already has")} a journal in the format "
            + $"{name}: {report.Events} events, last log index {report.LastIndex}"));
        var configured = RaftStorageSettings.Create(config).Journal;
        if (configured != JournalKind.Auto && configured != kind)
        {
            await output.WriteLineAsync(
                $"before you start the server, set raft.storage.journal to {name} or auto: it is configured for the other "
                    + "format");
        }

        return ExitCode.Success;
    }
}
