using System.CommandLine;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Nodes;
using Raft.Actors.Protocol.Primitives;
using Raft.AspNetCore.Contracts;
using Raft.Backups;
using Raft.Hosting.Entities;
using Raft.Persistence.Inspection;

namespace Raft.Commands;

/// <summary>The <c>entity</c> commands, which print one line per item, from a server or from a backup.</summary>
internal sealed class EntityCommands(ServerOptions options)
{
    private readonly DataOptions _data = new(options);
    private readonly Argument<string> _entity = new("id") { Description = "A persistence ID" };
    private readonly Argument<string?> _optionalEntity =
        new("id") { Description = "A persistence ID. Default: all entities", Arity = ArgumentArity.ZeroOrOne };

    private readonly Option<string> _match =
        CommandHelpers.NonEmpty<string>("--match", "Only if the ID, a tag, a manifest or the JSON contains this, in any case");

    private readonly Option<string> _backup =
        CommandHelpers.NonEmpty<string>("--backup", "Read the backup at this path or URL, without a server");

    public CliCommand Create()
    {
        var list = options.Backups.AddTo(new("list", "List the entities") { _match, _backup });
        var events = options.Backups.AddTo(new("events", "Show events, the oldest first") { _optionalEntity, _match, _backup });
        var snapshots = options.Backups.AddTo(new("snapshots", "Show an entity's snapshots") { _entity, _backup });
        list.SetAction((parsed, token) => ShowAsync(
            parsed, "entities", new(null, parsed.GetValue(_match)), static page => page.Read<EntityList>().Entities, token));
        events.SetAction((parsed, token) => ShowAsync(
            parsed, "events", new(parsed.GetValue(_optionalEntity), parsed.GetValue(_match)),
            static page => page.Read<EventList>().Events, token));
        snapshots.SetAction((parsed, token) => ShowAsync(
            parsed, "snapshots", new(parsed.GetValue(_entity), null), static page => page.Read<EntitySnapshotList>().Snapshots,
            token));
        return new CliCommand("entity", "Show the events and snapshots of persistent actors") { list, events, snapshots };
    }

    private static string Describe(object item) => item switch
    {
        EntityInfo { DeletedTo: 0 } entity => $"{entity.Entity}  up to #{entity.Highest}",
        EntityInfo entity => $"{entity.Entity}  up to #{entity.Highest}, deleted up to #{entity.DeletedTo}",
        EventInfo stored => Join(
            $"{stored.Entity} #{stored.Number}",
            Format(stored.Time),
            $"offset {stored.Offset}",
            stored.Tags.Count > 0 ? $"tags {string.Join(',', stored.Tags)}" : null,
            stored.Manifest,
            stored.AdapterManifest == stored.Manifest ? null : stored.AdapterManifest,
            stored.Payload ?? $"(not shown, because it is not JSON: {stored.Bytes} bytes of serializer {stored.Serializer})"),
        EntitySnapshotInfo snapshot => Join(
            $"{snapshot.Entity} #{snapshot.Number}",
            Format(snapshot.Time),
            snapshot.Manifest,
            snapshot.Payload ?? (snapshot.Parts > 1
                ? $"(not shown, because it is too large: {snapshot.Parts} parts of serializer {snapshot.Serializer})"
                : $"(not shown, because it is not JSON: serializer {snapshot.Serializer})")),
        _ => throw new ArgumentException($"{item.GetType().Name} is no item of an entity.", nameof(item)),
    };

    private static string Join(params string?[] columns) =>
        string.Join("  ", columns.Where(static column => !string.IsNullOrEmpty(column)));

    private static string? Format(DateTimeOffset? time) =>
        time?.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);

    // IDs and payloads are whatever the application's users have typed, and must not steer the operator's terminal.
    private static string WithoutControls(string line) => string.Concat(line.Select(static c => char.IsControl(c) ? ' ' : c));

    private async Task<int> ShowAsync<T>(
        ParseResult parsed, string name, EntityFilter filter, Func<JsonObject, IEnumerable<T>> itemsOf, CancellationToken token)
        where T : class
    {
        var items = parsed.GetValue(_backup) is { } file
            ? ReadBackupAsync(parsed, file, filter, token).OfType<T>()
            : _data.RequestPagesAsync(parsed, HttpMethod.Get, PathOf(name, filter), token).SelectMany(itemsOf);
        var isEmpty = true;
        try
        {
            await foreach (var item in items)
            {
                isEmpty = false;
                await parsed.Output().WriteLineAsync(parsed.GetValue(options.AsJson)
                    ? JsonSerializer.Serialize(item, JsonSerializerOptions.Web)
                    : WithoutControls(Describe(item)));
            }
        }
        catch (Exception invalid) when (invalid is InvalidDataException or MalformedMessageException)
        {
            throw new IOException($"{parsed.GetValue(_backup)}: {invalid.Message}", invalid);
        }

        if (isEmpty)
        {
            await parsed.Error().WriteLineAsync($"found no {name}");
        }

        return ExitCode.Success;
    }

    private static string PathOf(string name, EntityFilter filter) =>
        $"{(name == "entities" ? name : $"entities/{name}")}?{DataOptions.LargestPage}"
        + DataOptions.Parameter("id", filter.Entity) + DataOptions.Parameter("match", filter.Match);

    private async IAsyncEnumerable<object> ReadBackupAsync(
        ParseResult parsed, string file, EntityFilter filter, [EnumeratorCancellation] CancellationToken token)
    {
        var codec = options.Backups.CodecOf(parsed);
        var onlyGroup = parsed.GetValue(options.Group);
        await using var backup = await BackupFiles.OpenSeekableAsync(file, parsed);
        var verified = await VerifiedBackup.VerifyAsync(codec, backup, onlyGroup is null ? [] : [onlyGroup], token);
        var group = verified.Manifest.Groups
            .FirstOrDefault(held => held.Part.LastOffset is not null && held.Name == (onlyGroup ?? held.Name))
            ?? throw new IOException($"{file} has no entities in {onlyGroup ?? "any group"}; see 'raftctl backup verify'");
        await using var decoded = verified.Open();
        var inspector = new BackupInspector(filter.Entity);
        await foreach (var block in new BackupReader(decoded).BlocksOfAsync(group.Part, token))
        {
            foreach (var item in inspector.Add(block).Where(IsIncluded))
            {
                yield return item;
            }
        }

        if (filter.Entity is { } entity && !inspector.HasFoundEntity)
        {
            throw new IOException($"{file} has no entity '{entity}'; 'raftctl entity list --backup' shows them");
        }

        bool IsIncluded(object item) => item switch
        {
            EntityInfo info => filter.Includes(info.Entity),
            EventInfo stored => filter.Includes(stored),
            _ => true,
        };
    }
}
