namespace Raft.Tests.Infrastructure;

/// <summary>A test that runs on Linux, and is skipped elsewhere.</summary>
public sealed class LinuxFactAttribute : FactAttribute
{
    public LinuxFactAttribute(string reason) => Skip = OperatingSystem.IsLinux() ? null : $"Needs Linux: {reason}";
}

/// <summary>A theory that runs on Linux, and is skipped elsewhere.</summary>
public sealed class LinuxTheoryAttribute : TheoryAttribute
{
    public LinuxTheoryAttribute(string reason) => Skip = new LinuxFactAttribute(reason).Skip;
}

/// <summary>A test that is skipped on Windows only.</summary>
public sealed class UnixFactAttribute : FactAttribute
{
    public UnixFactAttribute(string reason) => Skip = OperatingSystem.IsWindows() ? $"Needs Unix: {reason}" : null;
}

/// <summary>A theory that is skipped on Windows only.</summary>
public sealed class UnixTheoryAttribute : TheoryAttribute
{
    public UnixTheoryAttribute(string reason) => Skip = new UnixFactAttribute(reason).Skip;
}

/// <summary>The reasons for which tests are skipped on a platform.</summary>
internal static class SkipReason
{
    public const string Shell = "it runs sh and other Unix commands";
    public const string ProcessTree = "it sends signals to a process tree, which the lock wrapper reads from /proc";
    public const string FileModes = "Windows has no file modes";
    public const string SymbolicLinks = "creating a symbolic link requires a privilege on Windows";
    public const string DeletesOpenDatabase = "Windows refuses to delete an open SQLite database";
    public const string DamagesOpenSegment = "Windows lets only the journal write to an open segment";
    public const string TimeZoneNames = "without ICU, Windows does not know the IANA names of time zones";
}
