using Akka.Configuration;

namespace Raft.Actors.Settings;

/// <summary>The settings that version 0.2 renamed. Ignoring an old name would silently restore the setting's default.</summary>
internal static class RenamedSettings
{
    /// <summary>The old and the new path of each setting, relative to <c>raft</c> or to a group's section.</summary>
    public static ImmutableArray<(string Old, string New)> All { get; } =
    [
        ("rest-after", "quiesce-after"),
        ("door", "inbound-filter"),
        ("intake", "admission"),
        ("intake-mailbox", "node-mailbox"),
        ("chained-dispatcher", "node-dispatcher"),
        ("membership.answer-timeout", "membership.response-timeout"),
        ("sessions.max-answers", "sessions.max-results"),
        ("sessions.max-answer-bytes", "sessions.max-result-bytes"),
        ("sessions.max-kept-bytes", "sessions.max-retained-bytes"),
        ("persistence.lanes", "persistence.max-batches-in-flight"),
    ];

    /// <summary>Rejects a configuration that uses an old name, under <c>raft</c> or in a group's section.</summary>
    /// <exception cref="RaftConfigurationException">An old name is set. The message gives the new one.</exception>
    public static void Reject(Config config)
    {
        var sections = GroupSections.Sections(config).Keys
            .Select(static name => $"{GroupSections.Path}.{GroupSections.Quoted(name)}")
            .Prepend("raft");
        foreach (var section in sections)
        {
            foreach (var (old, current) in All)
            {
                if (config.HasPath($"{section}.{old}"))
                {
                    throw Error($"{section}.{old}", $"{section}.{current}");
                }
            }
        }
    }

    public static RaftConfigurationException Error(string old, string current) =>
        new($"{old} was renamed in version 0.2; use {current}");
}
