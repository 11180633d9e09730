using System.CommandLine;
using System.Globalization;
using System.Text.Json.Nodes;
using Raft.AspNetCore.Contracts;
using Raft.AspNetCore.Endpoints;
using Raft.Backups;
using Raft.Backups.Archiving;

namespace Raft.Commands;

/// <summary>The commands below <c>archive</c>. The contacted process reads the archive and replays it.</summary>
internal sealed class ArchiveCommands(ServerOptions options)
{
    private const string TimeExample = "2027-01-03T13:37:00Z or 2027-01-03T14:37+01:00";

    // A listing of commands replays the log from a base before it responds.
    private static readonly TimeSpan ListTimeout = TimeSpan.FromHours(1);

    private readonly Option<string[]> _groups =
        CommandHelpers.NonEmpty<string[]>("--group", "Include only this group; may be repeated, except for 'log' and --index");

    private readonly Option<bool> _latest = new("--latest") { Description = "Replay to the latest write in the archive" };

    private readonly Option<string?> _time =
        CommandHelpers.NonEmpty<string?>("--time", $"Replay to this time, such as {TimeExample}");

    private readonly Option<long?> _index =
        CommandHelpers.Number("--index", "Replay the --group up to and including the entry with this index", 1);

    private readonly Option<string?> _timeline = CommandHelpers.NonEmpty<string?>(
        "--timeline", "Use this timeline of the --group, from 'archive list'. Default: its own, or the only open one");

    public CliCommand Create() => new("archive", "Restore any moment from the log archive")
    {
        List(), Log(), Export(), Verify(), Restore(), Close(), Base(),
    };

    private static string TimeOf(DateTimeOffset time) => ArchiveNames.Format(time);

    private static string StateOf(ArchivePeriod period) => (period.IsCurrent, period.IsOpen) switch
    {
        (true, _) => "this cluster's",
        (_, true) => "open",
        _ => "closed",
    };

    private static string? ParseTime(string option, string? text) => text is null
        ? null
        : ArchiveEndpoints.TryParseTime(text)?.ToString("yyyy-MM-dd'T'HH:mm:ss.FFFFFFFzzz", CultureInfo.InvariantCulture)
            ?? throw new UsageException($"{option} '{text}' is not a time with a date and an offset, such as {TimeExample}");

    private CliCommand List() => new CliCommand("list", "List the periods that can be restored") { _groups }.WithAction(
        parsed => PrintAsync(parsed, HttpMethod.Get, $"/archive{QueryOf(parsed)}", static response =>
            response.Read<PeriodList>().Periods
                .Select(static period => $"{period.Group}: from {TimeOf(period.From)} (index {period.FirstIndex}) to "
                    + $"{TimeOf(period.To)} (index {period.LastIndex}), timeline {period.Timeline} "
                    + $"({StateOf(period)}){Environment.NewLine}  newest base: {period.NewestBase}")
                .DefaultIfEmpty("the archive can restore nothing; 'raftctl status' says why")));

    private CliCommand Log()
    {
        var around = CommandHelpers.NonEmpty<string?>("--around", $"The time, such as {TimeExample}");
        around.Required = true;
        var within = CommandHelpers.Number("--within", "The seconds before and after that time. Default: 60", 0, 30 * 86_400);
        var match = CommandHelpers.NonEmpty<string?>("--match", "List only the commands whose line contains this text");
        var limit = CommandHelpers.Number("--limit", "The most commands to list. Default: 100", 1, ArchiveClient.MaxCommands);
        var all = new Option<bool>("--all") { Description = "Include the library's own bookkeeping, such as delivery attempts" };
        var log = new CliCommand("log", "List a group's commands around a time, with the rows that they changed")
        {
            _groups, _timeline, around, within, match, limit, all,
        };
        return log.WithAction(parsed =>
        {
            var query = QueryOf(
                parsed, ("time", ParseTime(around.Name, parsed.GetValue(around))), ("timeline", parsed.GetValue(_timeline)),
                ("within", $"{parsed.GetValue(within)}"), ("match", parsed.GetValue(match)),
                ("limit", $"{parsed.GetValue(limit)}"), ("all", parsed.GetValue(all) ? "true" : null));
            return PrintAsync(
                parsed, HttpMethod.Get, $"/archive/log{query}", static response => LinesOf(response.Read<CommandList>()));
        });

        static IEnumerable<string> LinesOf(CommandList list) => list.Commands
            .Select(static command => $"{TimeOf(command.Time)} {command.Index} {OneLine.Of(command.Text)}")
            .Select(static line => TerminalText.Escape(line))
            .DefaultIfEmpty("no command in that span matches; try it without --match, with --all, or with a larger --within")
            .Concat(list.IsAtLimit ? ["more may follow; narrow --within, add --match, or raise --limit"] : []);
    }

    private CliCommand Export() => options.Backups.WithBackup(
        WithTarget(new CliCommand("export", "Write the state of a moment as an ordinary backup, and change nothing")
        {
            options.Backups.Unencrypted,
        }),
        async (parsed, file) =>
        {
            var codec = options.Backups.CodecToWrite(parsed, file);
            var path = $"/archive/export{TargetOf(parsed)}";
            var manifest = await BackupCommands.DownloadAsync(options, parsed, path, file, codec);
            var heading = $"{file}: written; {(codec.Encrypts ? "encrypted" : "not encrypted")}";
            return await BackupCommands.PrintAsync(options, parsed, manifest, heading);
        });

    private CliCommand Verify()
    {
        var verify = new CliCommand("verify", "Replay the archive, by default to its latest write, and discard the result");
        return WithTarget(verify).WithAction(async parsed =>
        {
            var path = $"/archive/export{TargetOf(parsed, requiresTarget: false)}";
            var manifest = await BackupCommands.DownloadAsync(
                options, parsed, path, isProtected: true, static write => write(new BackupWriter(Stream.Null)));
            return await BackupCommands.PrintAsync(options, parsed, manifest, "the archive can restore this");
        });
    }

    private CliCommand Restore()
    {
        var yes = CommandHelpers.Yes();
        var replace = BackupCommands.Replace();
        var noSave = BackupCommands.NoSave();
        var acceptTypes = BackupCommands.AcceptChangedTypes();
        var restore = WithTarget(new CliCommand("restore", "Replace the cluster's state with that of a moment")
        {
            replace, noSave, acceptTypes, yes,
        });
        return restore.WithAction(async parsed =>
        {
            if (!parsed.GetValue(yes))
            {
                return await PreviewAsync(parsed, TargetOf(parsed));
            }

            var query = TargetOf(
                parsed, replaced: parsed.GetValue(replace), saves: !parsed.GetValue(noSave),
                acceptsTypes: parsed.GetValue(acceptTypes));
            var restored = await BackupCommands.RestoreFromArchiveAsync(options, parsed, $"/archive/restore{query}");
            await BackupCommands.PrintRestoredAsync(options, parsed, restored, "the replayed archive: restored");
            await NameOmittedAsync(parsed, restored.Groups.Select(static group => group.Name));
            return ExitCode.Success;
        });
    }

    private async Task<int> PreviewAsync(ParseResult parsed, string query)
    {
        var response = await SendAsync(parsed, HttpMethod.Post, $"/archive/preview{query}");
        var groups = response.Read<PreviewList>().Groups;
        await PrintAsync(parsed, response, DescribePreview(groups));
        await NameOmittedAsync(parsed, groups.Select(static group => group.Name));
        await parsed.Error().WriteLineAsync(
            "this preview replayed nothing, so it would not notice a damaged object; 'raftctl archive verify' with the same "
            + "target does. Nothing was changed; add --yes to proceed");
        return ExitCode.Failure;
    }

    private static IEnumerable<string> DescribePreview(RestorePreview[] groups)
    {
        yield return groups.All(static group => group.IsWaiting)
            ? "the archive would be restored into these new groups. If its cluster still runs, stop here, and rehearse on a copy "
                + "of the store"
            : $"the archive {BackupCommands.WouldReplace}";
        foreach (var group in groups)
        {
            string?[] facts =
            [
                $"would be replayed up to index {group.Index} of {ArchiveNames.Format(group.Time)} in timeline {group.Timeline}",
                group.OtherTimelines is { } others ? $"not from {others}" : null,
                group.IsForeign ? "from another cluster or group" : null,
                group.IsStale ? BackupCommands.StaleWarning : null,
            ];
            yield return $"  {group.Name}: {string.Join("; ", facts.OfType<string>())}";
        }

        foreach (var group in groups.Where(static group => group.IsPausedAsCopy))
        {
            yield return string.Join(Environment.NewLine, BackupCommands.AdviceOnPause(group.Name));
        }
    }

    private CliCommand Close()
    {
        var timeline = CommandHelpers.NonEmpty<string?>("--timeline", "The timeline, from 'archive list' or the health check");
        timeline.Required = true;
        var close = new CliCommand("close", "Keep a restore from choosing an unwanted timeline") { _groups, timeline };
        return close.WithAction(parsed => PrintAsync(
            parsed, HttpMethod.Post, $"/archive/close{QueryOf(parsed, ("timeline", parsed.GetValue(timeline)))}",
            static response =>
                [$"{response.Read<CloseResult>().Closed}: closed. Its objects are kept, and it is open again if it grows"]));
    }

    private CliCommand Base() => new CliCommand("base", "Write a base now, which is an ordinary backup") { _groups }.WithAction(
        parsed => PrintAsync(parsed, HttpMethod.Post, $"/archive/base{QueryOf(parsed)}", static response =>
            response.Read<BaseList>().Bases.Select(static location => $"{location}: written and read back")));

    private CliCommand WithTarget(CliCommand command)
    {
        Array.ForEach<Option>([_latest, _time, _index, _groups, _timeline], command.Add);
        return command;
    }

    private string TargetOf(
        ParseResult parsed, bool requiresTarget = true, string? replaced = null, bool saves = true, bool acceptsTypes = false)
    {
        var time = ParseTime(_time.Name, parsed.GetValue(_time));
        var index = parsed.GetValue(_index);
        bool[] targets = [parsed.GetValue(_latest), time is not null, index is not null];
        var count = targets.Count(static isGiven => isGiven);
        if (count > 1 || (count == 0 && requiresTarget))
        {
            throw new UsageException("give exactly one of --latest, --time and --index");
        }

        return QueryOf(
            parsed, ("time", time), ("index", $"{index}"), ("timeline", parsed.GetValue(_timeline)), ("replace", replaced),
            ("no-save", saves ? null : "true"), ("accept-changed-types", acceptsTypes ? "true" : null));
    }

    private string[] GroupsOf(ParseResult parsed) => BackupCommands.TargetsOf(options.UrlsOf(parsed), parsed.All(_groups));

    private string QueryOf(ParseResult parsed, params (string Name, string? Value)[] parameters) =>
        BackupCommands.Query(GroupsOf(parsed), parameters);

    /// <summary>An operator who restores a lost cluster must not believe that groups without an archive are back too.</summary>
    private async Task NameOmittedAsync(ParseResult parsed, IEnumerable<string> included)
    {
        if (GroupsOf(parsed).Length > 0)
        {
            return;
        }

        using var servers = options.ServersOf(parsed);
        var omitted = (await servers.GetAsync<GroupCatalog>("/groups", CancellationToken.None)).Groups
            .Select(static group => group.Name)
            .Except(included);
        foreach (var group in omitted)
        {
            await parsed.Error().WriteLineAsync(
                $"group '{group}' is not included, because it already serves. If 'raftctl status' says that it is not "
                + "archived, restore a backup of your own with 'raftctl backup restore'");
        }
    }

    private async Task<int> PrintAsync(
        ParseResult parsed, HttpMethod method, string path, Func<JsonObject, IEnumerable<string>> linesOf)
    {
        var response = await SendAsync(parsed, method, path);
        await PrintAsync(parsed, response, linesOf(response));
        return ExitCode.Success;
    }

    private Task PrintAsync(ParseResult parsed, JsonObject response, IEnumerable<string> lines) => parsed.Output()
        .WriteLineAsync(parsed.GetValue(options.AsJson) ? response.ToString() : string.Join(Environment.NewLine, lines));

    private async Task<JsonObject> SendAsync(ParseResult parsed, HttpMethod method, string path)
    {
        // A listing is slow and costly, so only one server gets it.
        using var servers = options.ServersOf(parsed);
        using var server = new FailoverHttpClient([await servers.FindReachableAsync()], ListTimeout, options.VariablesOf(parsed));
        var response = await server.SendJsonAsync(method, path, CancellationToken.None);
        return response.FindError() is { } failure ? throw new HttpRequestException(failure.Error) : response;
    }
}
