using Raft.Tests.Infrastructure;

namespace Raft.Tests.Processes;

/// <summary>Marks a test that needs Chromium. Without it the test is skipped, or fails if CI=true.</summary>
public sealed class BrowserFactAttribute : FactAttribute
{
    internal const string Browser = "/usr/bin/chromium";

    public BrowserFactAttribute() =>
        Skip = BuildServer.IsDetected || File.Exists(Browser) ? null : $"requires {Browser} (apt-get install chromium)";
}
