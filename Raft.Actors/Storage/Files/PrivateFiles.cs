using System.Runtime.Versioning;
using System.Security.AccessControl;
using System.Security.Principal;
using Microsoft.Win32.SafeHandles;

namespace Raft.Actors.Storage.Files;

/// <summary>
/// Creates every file and directory that may hold replicated data, closed to other users and without following a symbolic link.
/// On Unix they get the modes 0600 and 0700. On Windows a server's directory and a backup admit only their creator, SYSTEM and
/// the administrators; what is inside the directory inherits that, so that an administrator's command locks no server out. A
/// file in a directory that is open to all users inherits nothing.
/// </summary>
internal static class PrivateFiles
{
    private const UnixFileMode OwnerFile = UnixFileMode.UserRead | UnixFileMode.UserWrite;
    private const UnixFileMode OwnerDirectory = OwnerFile | UnixFileMode.UserExecute;
    private const UnixFileMode Others = UnixFileMode.OtherRead | UnixFileMode.OtherWrite | UnixFileMode.OtherExecute;

    [SupportedOSPlatform("windows")]
    private const InheritanceFlags Everything = InheritanceFlags.ContainerInherit | InheritanceFlags.ObjectInherit;

    /// <summary>Creates a new, unbuffered file in a server's directory.</summary>
    /// <param name="path">The file's path.</param>
    /// <param name="isPublic">Whether it gets the process's default permissions instead, like a certificate.</param>
    /// <exception cref="IOException">The path exists, if only as a link.</exception>
    public static FileStream Create(string path, bool isPublic = false) =>
        !isPublic && OperatingSystem.IsWindows() && RulesOf(new FileInfo(path).Directory!).Any(AdmitsOthers)
            ? CreateStandalone(path)
            : Open(path, FileMode.CreateNew, FileShare.Read, isPublic);

    /// <summary>Creates a new, unbuffered file in a directory that other users may be able to read.</summary>
    /// <exception cref="IOException">The path exists, if only as a link.</exception>
    public static FileStream CreateStandalone(string path)
    {
        if (!OperatingSystem.IsWindows())
        {
            return Create(path);
        }

        var access = Restrict(new FileSecurity(), InheritanceFlags.None);
        return new FileInfo(path).Create(FileMode.CreateNew, FileSystemRights.Modify, FileShare.Read, 1, default, access);
    }

    /// <summary>Creates a new file for random access.</summary>
    /// <exception cref="IOException">The path exists, if only as a link.</exception>
    public static SafeFileHandle CreateHandle(string path, FileShare share)
    {
        // OpenHandle cannot set the permissions of a new file.
        Create(path).Dispose();
        return File.OpenHandle(path, FileMode.Open, FileAccess.ReadWrite, share);
    }

    /// <summary>Opens a file without buffering, and creates it if it is missing.</summary>
    /// <exception cref="IOException">The path is a link.</exception>
    public static FileStream OpenOrCreate(string path, FileShare share)
    {
        RequireNoLink(path);
        return Open(path, FileMode.OpenOrCreate, share, isPublic: false);
    }

    /// <summary>Creates a directory inside a server's directory if it is missing, and returns its full path.</summary>
    /// <exception cref="IOException">The path is a link.</exception>
    public static string CreateDirectory(string path)
    {
        RequireNoLink(path);
        return OperatingSystem.IsWindows() ? Directory.CreateDirectory(path).FullName : CreateRoot(path).FullName;
    }

    /// <summary>
    /// Creates a directory whose location the operator chooses, and which may therefore be a link or a mount point. An existing
    /// one is left as it is. Missing ancestors get the default permissions.
    /// </summary>
    public static DirectoryInfo CreateRoot(string path)
    {
        if (!OperatingSystem.IsWindows())
        {
            return Directory.CreateDirectory(path, OwnerDirectory);
        }

        var directory = new DirectoryInfo(path);
        if (!directory.Exists)
        {
            directory.Parent?.Create();
            directory.Create(Restrict(new DirectorySecurity(), Everything));
        }

        return directory;
    }

    /// <summary>Closes a server's directory that an operator has created, because SQLite creates readable files in it.</summary>
    public static void CloseToOthers(string directory)
    {
        if (OperatingSystem.IsWindows())
        {
            RemoveRulesForOthers(new DirectoryInfo(directory));
        }
        else if (File.GetUnixFileMode(directory) is var mode && (mode & Others) != 0)
        {
            File.SetUnixFileMode(directory, mode & ~Others);
        }
    }

    private static FileStream Open(string path, FileMode mode, FileShare share, bool isPublic)
    {
        var options = new FileStreamOptions { Mode = mode, Access = FileAccess.ReadWrite, Share = share, BufferSize = 0 };
        if (!isPublic && !OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = OwnerFile;
        }

        return new FileStream(path, options);
    }

    private static void RequireNoLink(string path)
    {
        if (new FileInfo(path).LinkTarget is { } target)
        {
            throw new IOException($"{path} is a symbolic link to {target}, which this server will not follow: remove the link");
        }
    }

    [SupportedOSPlatform("windows")]
    private static List<FileSystemAccessRule> RulesOf(DirectoryInfo directory) =>
    [
        .. directory.GetAccessControl(AccessControlSections.Access)
            .GetAccessRules(includeExplicit: true, includeInherited: true, typeof(SecurityIdentifier))
            .Cast<FileSystemAccessRule>(),
    ];

    // These groups are what "others" are on Unix.
    [SupportedOSPlatform("windows")]
    private static bool AdmitsOthers(FileSystemAccessRule rule) =>
        rule is { AccessControlType: AccessControlType.Allow, IdentityReference: SecurityIdentifier user }
        && new[]
        {
            WellKnownSidType.WorldSid, WellKnownSidType.AuthenticatedUserSid, WellKnownSidType.BuiltinUsersSid,
            WellKnownSidType.BuiltinGuestsSid, WellKnownSidType.InteractiveSid, WellKnownSidType.AccountDomainUsersSid,
        }.Any(user.IsWellKnown);

    /// <summary>Keeps the other rules, as Unix keeps the group's mode. Windows applies the change to the contents too.</summary>
    [SupportedOSPlatform("windows")]
    private static void RemoveRulesForOthers(DirectoryInfo directory)
    {
        var rules = RulesOf(directory);
        if (rules.RemoveAll(AdmitsOthers) == 0)
        {
            return;
        }

        var security = Restrict(new DirectorySecurity(), Everything);
        foreach (var rule in rules)
        {
            // An inherited rule must become the directory's own. The rule's constructor would refuse generic rights.
            security.AddAccessRule((FileSystemAccessRule)security.AccessRuleFactory(
                rule.IdentityReference, (int)rule.FileSystemRights, isInherited: false, rule.InheritanceFlags,
                rule.PropagationFlags, rule.AccessControlType));
        }

        directory.SetAccessControl(security);
    }

    [SupportedOSPlatform("windows")]
    private static T Restrict<T>(T security, InheritanceFlags inheritance)
        where T : FileSystemSecurity
    {
        using var creator = WindowsIdentity.GetCurrent();
        SecurityIdentifier[] admitted =
            [creator.User!, new(WellKnownSidType.LocalSystemSid, null), new(WellKnownSidType.BuiltinAdministratorsSid, null)];
        security.SetAccessRuleProtection(isProtected: true, preserveInheritance: false);
        foreach (var user in admitted)
        {
            security.AddAccessRule(new(user, FileSystemRights.FullControl, inheritance, default, AccessControlType.Allow));
        }

        return security;
    }
}
