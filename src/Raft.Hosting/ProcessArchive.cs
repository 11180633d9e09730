using Akka.Configuration;
using Akka.Event;
using Raft.Backups;
using Raft.Backups.Archiving;

namespace Raft.Hosting;

/// <summary>Connects a runtime's groups to the log archive: runs their archivers, and creates its client.</summary>
internal sealed class ProcessArchive
{
    private readonly RuntimeSettings _settings;

    public ProcessArchive(RaftRuntime runtime)
    {
        _settings = runtime.Settings;
        var readers = new List<ArchivedGroupReader>();
        foreach (var backup in runtime.Backups.Groups)
        {
            var definition = _settings.Builder.FindGroup(backup.Name)!;
            var server = runtime.Servers.Find(started => started.Settings.Group == backup.Name);
            server?.Metrics?.HasBackupKey = _settings.BackupCodec.Encrypts;
            if (WhyNotArchived(_settings, definition) is { } reason)
            {
                var status = new ArchiveStatus { NotArchived = reason };
                server?.Metrics?.DescribeArchive = _settings.Archive is null ? null : () => status;
                continue;
            }

            var group = new ArchivedGroup(runtime.ActorSystem, backup, runtime.BackupStore!, _settings.Archive!)
            {
                HasLog = ReadSettings(_settings, backup.Name).Snapshots.RestoreOnStart,
            };
            readers.Add(new ArchivedGroupReader(group, () => CreateReplayEnvironment(definition, server?.Settings)));
            if (server is not null)
            {
                CheckFlushTimeout(group);

                // A replay that a crash has interrupted has left a copy of the state.
                ArchiveReplay.DeleteDirectory(DirectoryOf(server.Settings));
                var recordFile = new ArchiveRecordFile(group, ServerDirectoryOf(server.Settings));
                var archiver = new LogArchiver(group, server.Actor) { RecordFile = recordFile };
                server.Metrics!.DescribeArchive = archiver.Describe;
                Start(archiver, group);
            }
        }

        Client = new ArchiveClient(
            runtime.Backups.Groups, readers, name => WhyNotArchived(_settings, _settings.Builder.FindGroup(name)!)!)
        {
            Codec = _settings.BackupCodec,
            Locate = key => _settings.BackupUrl!.Append(key).ToString(),
        };
    }

    public ArchiveClient Client { get; }

    /// <summary>Returns why a group is not archived; null if it is.</summary>
    public static string? WhyNotArchived(RuntimeSettings settings, GroupDefinition group)
    {
        if (settings.Archive is null)
        {
            return "raft.backup.url is not set";
        }

        if (BackupSettings.ReadExceptGroups(settings.Config).Contains(group.Name))
        {
            return "it is listed in raft.backup.except-groups";
        }

        return group.NewMachine is null ? "this process does not have its state machine" : null;
    }

    private static RaftSettings ReadSettings(RuntimeSettings settings, string group) => RaftSettings.Create(
        settings.IsClientOnly
            ? ConfigurationFactory.ParseString("raft.server-id = replay").WithFallback(settings.Config)
            : settings.Config,
        group);

    /// <summary>A flush that outlasts its shutdown phase would lose its warning, and the leadership transfer.</summary>
    private static void CheckFlushTimeout(ArchivedGroup group)
    {
        var phaseTimeout = CoordinatedShutdown.Get(group.System).Timeout(CoordinatedShutdown.PhaseBeforeServiceUnbind);
        RaftSettings.Check(
            group.Settings.FlushTimeout < phaseTimeout, "raft.backup.archive-flush-timeout", group.Settings.FlushTimeout,
            $"must be below akka.coordinated-shutdown.phases.before-service-unbind.timeout ({phaseTimeout}), so raise both");
    }

    private static void Start(LogArchiver archiver, ArchivedGroup group)
    {
        var stopping = new CancellationTokenSource();
        var running = Task.Run(() => archiver.RunAsync(stopping.Token));

        // A leader that has begun to stop no longer passes its entries to the archive.
        RaftExtension.Get(group.System).BeforeShutdown[group.Name] = StopAsync;
        group.System.RegisterOnTermination(stopping.Cancel);

        async Task StopAsync()
        {
            using var timeout = new CancellationTokenSource(group.Settings.FlushTimeout);
            try
            {
                // A folder on a disk that hangs does not notice a cancellation.
                await FlushAsync(timeout.Token).WaitAsync(timeout.Token).ConfigureAwait(false);
            }
            catch (Exception failure)
            {
                // Whatever has failed, the process must stop. The next leader archives these entries.
                var reason = timeout.IsCancellationRequested ? "raft.backup.archive-flush-timeout has passed" : failure.Message;
                group.Log.Warning("Failed to archive the last writes of {Group} before stopping: {Reason}", group.Name, reason);
            }
        }

        async Task FlushAsync(CancellationToken timeout)
        {
            await stopping.CancelAsync().ConfigureAwait(false);
            await running.ConfigureAwait(false);
            await archiver.FlushAsync(timeout).ConfigureAwait(false);
        }
    }

    private string ServerDirectoryOf(RaftSettings server) =>
        Path.Combine(RaftStorage.DirectoryOf(_settings.Config, server.Group), server.ServerId.Value);

    private string DirectoryOf(RaftSettings server) => Path.Combine(ServerDirectoryOf(server), "replay");

    private ReplayEnvironment CreateReplayEnvironment(GroupDefinition group, RaftSettings? server) => new(
        feed => ServiceContainer.Create(_settings.Services, services => group.NewMachine!(services, feed)),
        server ?? ReadSettings(_settings, group.Name),
        server is null ? Path.Combine(Path.GetTempPath(), $"raft-replay-{Guid.NewGuid():N}") : DirectoryOf(server));
}
